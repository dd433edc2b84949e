# The container image. Build it from the root of the repository:
#   podman build --format docker -f deploy/Dockerfile -t kvmirror:1.1.0 \
#     --build-arg REVISION="$(git rev-parse HEAD)" .
# The build runs on Debian 12 with micromamba, which installs GCC and CMake.
FROM docker.io/mambaorg/micromamba:debian12-slim AS build
USER root
RUN apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
      binutils libc6-dev ninja-build pkg-config libuv1-dev libsqlite3-dev \
      libxxhash-dev libnghttp2-dev libssl-dev libzookeeper-mt-dev \
      libprotobuf-c-dev protobuf-c-compiler protobuf-compiler libjansson-dev \
      libcurl4-openssl-dev libyaml-dev libmicrohttpd-dev libgnutls28-dev \
      libsasl2-dev libgit2-dev
COPY deploy/get-toolchain.sh /
RUN /get-toolchain.sh /opt/toolchain
ENV PATH=$PATH:/opt/toolchain/bin
COPY . /src
ARG REVISION=""
RUN cmake -S /src -B /build -G Ninja -DCMAKE_BUILD_TYPE=Release \
      -DKVMIRROR_REVISION="$REVISION" && \
    cmake --build /build --target kvmirror && \
    strip /build/kvmirror

FROM debian:bookworm-slim
RUN apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
      ca-certificates libcurl4 libgit2-1.5 libgnutls30 libjansson4 libmicrohttpd12 \
      libnghttp2-14 libprotobuf-c1 libsasl2-2 libsasl2-modules \
      libsasl2-modules-gssapi-mit libsqlite3-0 libssl3 libuv1 libxxhash0 \
      libyaml-0-2 libzookeeper-mt2 && \
    rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/log/apt /var/log/dpkg.log && \
    install -d -o 65532 -g 65532 -m 0700 /var/lib/kvmirror && \
    install -d /etc/kvmirror
COPY --from=build /build/kvmirror /usr/bin/kvmirror
COPY --from=build /build/generated/deploy/copyright /usr/share/doc/kvmirror/copyright
ARG REVISION=""
LABEL org.opencontainers.image.title="kvmirror" \
      org.opencontainers.image.version="1.1.0" \
      org.opencontainers.image.revision="$REVISION" \
      org.opencontainers.image.description="Keeps copies of key-value stores up to date"
# The state file and SQLite's temporary files go into the volume, so the root file
# system can be read-only.
ENV XDG_STATE_HOME=/var/lib SQLITE_TMPDIR=/var/lib/kvmirror
VOLUME /var/lib/kvmirror
EXPOSE 24080
USER 65532:65532
HEALTHCHECK --interval=10s --timeout=5s --retries=6 \
    CMD ["kvmirror", "health", "--url", "http://127.0.0.1:24080"]
ENTRYPOINT ["kvmirror"]
CMD ["run", "-c", "/etc/kvmirror/kvmirror.yaml", "--watch", \
     "--health-listen", "[::]:24080", "--admin-listen", "127.0.0.1:24081"]
