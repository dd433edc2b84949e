"""Takes the screenshot of the status page that README.md shows.

    /usr/bin/python3 -B tests/page/screenshot.py \\
        build/generated/agent/admin/page.c deploy/docs/status-page.png

The page is the one that is built into the program. The routes are examples.
"""
import sys

import browser
from played import PlayedAgent, now_ms, route

MAX_BYTES = 150_000
WIDTH = 1100


def routes() -> list[dict]:
    return [
        route("config", keys=48210, lag_ms=4),
        route("services", keys=1204, lag_ms=7,
              source="consul://consul1.example:8500/services"),
        route("flags", "HELD", keys=300, lag_ms=5, held_keys=120, hold="7524983",
              phase_since_ms=now_ms() - 240000,
              held="120 of 300 mirrored keys are absent at the source (0 more "
                   "deleted in the last hour); the deletes are held: check the "
                   "source, or allow them with kvmirror ctl release"),
        route("backup", keys=48210, lag_ms=12,
              source="etcd://etcd1.example:2379/copy/config",
              target="sqlite:/var/lib/kvmirror/config.db"),
    ]


def take(page_c: str) -> bytes:
    """Returns a PNG of the overview, cut off below its content."""
    agent = PlayedAgent(page_c)
    agent.status["routes"] = routes()
    page = browser.PageTest()
    page.driver = browser.start()
    try:
        page.look(WIDTH, 200)
        page.driver.get(agent.url)
        page.see("#routes tbody", "backup")
        page.look(WIDTH, page.script("return document.documentElement.scrollHeight"))
        return page.driver.get_screenshot_as_png()
    finally:
        browser.stop(page.driver)
        agent.stop()


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    png = take(sys.argv[1])
    if len(png) >= MAX_BYTES:
        sys.exit(f"the screenshot has {len(png)} bytes; the limit is {MAX_BYTES}")
    with open(sys.argv[2], "wb") as f:
        f.write(png)


if __name__ == "__main__":
    main()
