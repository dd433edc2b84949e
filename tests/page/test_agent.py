"""The page as the program serves it, over two SQLite stores.

    KVMIRROR    the program
"""
import contextlib
import os
import signal
import sqlite3
import subprocess
import tempfile
import unittest

from selenium.webdriver.common.keys import Keys

import browser
from ports import free_port

KVMIRROR = os.environ["KVMIRROR"]
TOKEN = "the-token-of-this-test"
CONF = """
admin:
  listen: 127.0.0.1:{port}
  token_file: {folder}/token
routes:
  - name: app
    source: sqlite:{folder}/source.db
    rollback: follow
    target: sqlite:{folder}/target.db
"""


class Agent(browser.PageTest):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory(prefix="kvtest-page-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        self.port = free_port()
        self.agent = None
        self.write("token", TOKEN + "\n")
        self.write("mirror.yaml",
                   CONF.format(port=self.port, folder=self.folder))
        self.addCleanup(self.stop)

    def write(self, name, text):
        with open(f"{self.folder}/{name}", "w", encoding="utf-8") as f:
            f.write(text)
        os.chmod(f"{self.folder}/{name}", 0o600)

    def kvmirror(self, *args, text=None):
        return subprocess.run([KVMIRROR, *args], check=True, input=text,
                              stdout=subprocess.PIPE, text=True).stdout

    def start(self):
        self.agent = subprocess.Popen(
            [KVMIRROR, "run", "-c", f"{self.folder}/mirror.yaml",
             "--state", "state.db"], cwd=self.folder)

    def stop(self):
        if self.agent is not None:
            self.agent.send_signal(signal.SIGTERM)
            self.agent.wait()
            self.agent = None

    def open(self, at=""):
        def there():
            try:
                self.driver.get(f"http://127.0.0.1:{self.port}/{at}")
            except browser.WebDriverException:
                return False  # the agent does not listen yet
            return True

        self.until("the agent's page", there)

    def put(self, store, key, value):
        self.kvmirror("store", "put", f"sqlite:{self.folder}/{store}.db", key,
                      value)

    def fill(self, n):
        """Another source, with n keys, takes the place of the one there was."""
        for end in ("", "-wal", "-shm"):
            if os.path.exists(f"{self.folder}/source.db{end}"):
                os.unlink(f"{self.folder}/source.db{end}")
        self.put("source", "/key/0", "0")
        with contextlib.closing(
                sqlite3.connect(f"{self.folder}/source.db")) as db, db:
            db.executemany("INSERT INTO kv (key, value) VALUES (?, ?)",
                           [(f"/key/{i}", str(i)) for i in range(1, n)])

    def keys(self):
        """How many the target has."""
        return len(self.kvmirror(
            "store", "list", f"sqlite:{self.folder}/target.db").splitlines())

    def test_follow_pause_explain(self):
        self.fill(300)
        self.start()
        self.open()
        self.see("#say", "The route is fine")
        self.see("#routes tbody", "300")
        self.click("#routes .name a")
        self.see("#r-stores", f"sqlite:{self.folder}/target.db")
        self.type("#key", "/key/7" + Keys.ENTER)
        self.see("#explained", "mirrored")

        self.click("[data-order=pause]")
        self.type("#token", "wrong" + Keys.ENTER)
        self.until("a refusal", lambda: self.texts("#ask-error")[0])
        self.type("#token", TOKEN + Keys.ENTER)
        self.see("#r-state", "Paused")
        self.put("source", "/one/more", "1")
        then = self.script("return status.now_ms")
        self.until("the agent's status of 3 s later", lambda: self.script(
            "return status.now_ms > arguments[0]", then + 3000))
        self.assertEqual(self.keys(), 300)
        self.click("[data-order=resume]")
        self.click("#ask-yes")
        self.see("#r-state", "In sync")
        self.see("#r-keys", "301")
        self.assertEqual(self.keys(), 301)
        # A page that is opened now knows of the lag during the pause.
        self.driver.refresh()
        top = self.see("#lag-top", "since the route started")
        self.assertGreaterEqual(float(top.split("at most ")[1].split()[0]), 3)
        self.assertEqual(self.driver.execute_async_script("""
            api("routes/app/recent").then(({ steps }) =>
              arguments[0](steps.reduce((n, s) => n + s.written, 0)))"""), 301)
        self.click("[data-order=reconcile]")
        self.click("#ask-yes")
        self.until("the dialog's end", lambda: not self.texts("#ask"))

        self.assertEqual(self.texts("#read-only"), [])
        conf = CONF.format(port=self.port, folder=self.folder)
        self.write("mirror.yaml", conf.replace("token_file", "# token_file"))
        self.agent.send_signal(signal.SIGHUP)
        self.see("#read-only", "Read-only: set admin.token_file")
        self.assertEqual(self.all("[data-order]:enabled"), [])

        self.stop()
        self.see("#say", "The agent is not responding")

    def test_held(self):
        self.fill(300)
        self.start()
        self.open("#route=app")
        self.see("#r-keys", "300")
        self.stop()
        self.fill(200)
        self.start()
        self.see("#hold-size", "100 keys of 300 would be deleted")
        self.see("#hold-names", "/key/200")
        self.click("#hold-all")
        self.see("#list-end", "100 keys")
        self.assertEqual(self.keys(), 300)
        self.click("[data-order=release]")
        self.see("#ask-text", "100 keys will be deleted at")
        self.type("#token", TOKEN + Keys.ENTER)
        self.see("#r-state", "In sync")
        self.see("#r-keys", "200")
        self.assertEqual(self.keys(), 200)

        # The line to type does the same as the button, in any directory.
        self.stop()
        self.fill(100)
        self.start()
        self.see("#hold-size", "100 keys of 200 would be deleted")
        line = self.texts("[data-way=release] pre")[0]
        self.assertTrue(line.startswith("kvmirror ctl release app --hold "))
        subprocess.run(line, shell=True, check=True, env={
            **os.environ, "PATH": os.path.dirname(KVMIRROR) + ":/usr/bin:/bin"})
        self.see("#r-state", "In sync")
        self.see("#r-keys", "100")
        self.assertEqual(self.keys(), 100)


if __name__ == "__main__":
    unittest.main(verbosity=2)
