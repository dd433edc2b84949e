# shellcheck shell=bash
# Threads and what guards them live in mailbox.c, worker.c, loop_thread.c and
# net/names.c alone. (A flag that a worker looks at may be atomic: that is no
# lock.) Processes are made before there is any thread, in supervisor*.c.
THREADS='\b(pthread_[a-z_]+|(uv_)(mutex|rwlock|sem|cond|barrier|thread|once|key)(_[a-z_]+)|uv_queue_work|mtx_[a-z]+|cnd_[a-z]+|thrd_[a-z]+|sem_(init|wait|post)|clone|fork)\b *\(?|<(pthread|threads|semaphore)\.h>'

check() {
	local root=$1 file bad=0 hits pattern

	has_product "$root" || return 1
	while read -r file; do
		pattern=$THREADS
		case $file in
		store/base/mailbox.c | store/base/worker.c | \
			store/base/loop_thread.c | store/net/names.c) continue ;;
		agent/cli/store/supervisor*.c) pattern=${THREADS/|fork/} ;;
		esac
		hits=$({
			without_comments "$root/$file"
			grep -E '#.*include' "$root/$file"
			:
		} | sed 's/"[^"]*"//g' |
			grep -noE "$pattern") || continue
		printf '%s: %s\n' "$file" "$hits"
		bad=1
	done < <(grep_product "$root" -lE "$THREADS")
	return "$bad"
}

good() {
	echo '/* a uv_mutex_lock( in a comment */ int a;' | put "$1/agent/a.c"
	echo 'void f(void) { uv_mutex_lock(&m); }' | put "$1/store/base/mailbox.c"
	echo 'void g(void) { uv_thread_create(0); }' | put "$1/store/base/worker.c"
	echo 'int h(void) { return fork(); }' | put "$1/agent/cli/store/supervisor.c"
}
bad_mutex() { echo 'void f(void) { uv_mutex_lock(&m); }' >>"$1/agent/a.c"; }
bad_mutex_member() { echo 'struct s { uv_mutex_t m; };' >>"$1/agent/a.c"; }
bad_pthread() { echo 'void f(void) { pthread_create(0); }' >>"$1/agent/a.c"; }
bad_header() { echo '#include <pthread.h>' | put "$1/state/state.h"; }
bad_pool() { echo 'int r = uv_queue_work(l, w, f, g);' >>"$1/agent/a.c"; }
bad_semaphore() { echo 'int r = uv_sem_init(&s, 0);' | put "$1/store/etcd/e.c"; }
bad_fork() { echo 'int h(void) { return fork(); }' >>"$1/agent/a.c"; }
bad_thread_beside_fork() {
	echo 'void f(void) { pthread_create(0); }' >>"$1/agent/cli/store/supervisor.c"
}
