"""What the tests of the page share: headless Chromium, and a test case that
awaits what the page shows."""
import atexit
import functools
import os
import shutil
import sys
import tempfile
import unittest

SKIPPED = 77
PATIENCE = 240  # seconds; for a slow machine

try:
    from selenium import webdriver
    from selenium.common.exceptions import (
        ElementNotInteractableException, StaleElementReferenceException,
        WebDriverException)
    from selenium.webdriver.chrome.service import Service
    from selenium.webdriver.support.ui import WebDriverWait
except ImportError:
    print(f"SKIP: {sys.executable} has no selenium (package python3-selenium)")
    sys.exit(SKIPPED)

PROGRAMS = [shutil.which(name) for name in ("chromium", "chromedriver")]
if None in PROGRAMS:
    print("SKIP: no chromium and chromedriver on PATH "
          "(packages chromium and chromium-driver)")
    sys.exit(SKIPPED)


def start(width=1280, height=900):
    """A browser with an empty profile; end it with stop()."""
    profile = tempfile.mkdtemp(prefix="kvtest-page-")
    options = webdriver.ChromeOptions()
    options.binary_location = PROGRAMS[0]
    for flag in ("--headless", "--disable-gpu", "--disable-quic",
                 "--no-first-run", "--disable-background-networking",
                 "--disable-component-update", "--disable-sync",
                 f"--user-data-dir={profile}",
                 f"--window-size={width},{height}"):
        options.add_argument(flag)
    if os.geteuid() == 0:
        options.add_argument("--no-sandbox")
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    try:
        driver = webdriver.Chrome(service=Service(PROGRAMS[1]),
                                  options=options)
    except BaseException:
        shutil.rmtree(profile, ignore_errors=True)
        raise
    driver.profile = profile
    return driver


def stop(driver):
    """Ends the browser and removes its profile."""
    driver.quit()
    shutil.rmtree(driver.profile, ignore_errors=True)


@functools.cache
def shared_driver() -> webdriver.Chrome:
    """The one browser of this process: starting it takes seconds."""
    driver = start()
    atexit.register(stop, driver)
    return driver


class PageTest(unittest.TestCase):
    """A test in the shared browser. Elements are found by CSS."""

    @classmethod
    def setUpClass(cls):
        cls.driver = shared_driver()

    def setUp(self):
        self.driver.get("about:blank")
        self.driver.get_log("browser")
        self.look()

    def tearDown(self):
        """Whatever the Content-Security-Policy refuses, and each exception of
        the page, stands in the browser's log."""
        wrong = [e["message"] for e in self.driver.get_log("browser")
                 if "Content Security" in e["message"] or "Uncaught" in
                 e["message"] or "TrustedHTML" in e["message"]]
        self.assertEqual(wrong, [])

    def look(self, width=1280, height=900, scheme="light"):
        """A window of that size, and a light or a dark colour scheme."""
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": height, "deviceScaleFactor": 1,
            "mobile": width < 600})
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {
            "features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def all(self, css):
        return self.driver.find_elements("css selector", css)

    def script(self, text, *args):
        return self.driver.execute_script(text, *args)

    def until(self, what, condition):
        """Awaits a condition. What the page draws anew meanwhile is no
        error."""
        return WebDriverWait(
            self.driver, PATIENCE, 0.1,
            [StaleElementReferenceException, ElementNotInteractableException,
             IndexError]).until(lambda _: condition(), f"in vain: {what}")

    def texts(self, css):
        """The texts of the elements that can be seen."""
        return self.script("""
            return Array.from(document.querySelectorAll(arguments[0]))
              .filter((e) => e.checkVisibility()).map((e) => e.innerText)""",
                           css)

    def see(self, css, part):
        """Awaits an element that shows this text, or a part of it."""
        try:
            return self.until(part, lambda: [
                t for t in self.texts(css) if part in t] or None)[0]
        except Exception as e:
            raise AssertionError(
                f"{css} does not show {part!r}, but {self.texts(css)}") from e

    def click(self, css):
        def done():
            self.all(css)[0].click()
            return True

        self.until(f"a click on {css}", done)

    def type(self, css, text):
        def done():
            self.all(css)[0].send_keys(text)
            return True

        self.until(f"{css} to type into", done)

    def assert_fits(self):
        """Nothing is wider than the window."""
        wide, window = self.script(
            "const e = document.documentElement;"
            "return [e.scrollWidth, e.clientWidth]")
        self.assertLessEqual(wide, window)
