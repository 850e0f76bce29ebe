"""A headless Chromium that reaches only this machine."""
import os
import shutil

from cluster import wait_for
from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By

FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--no-proxy-server",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--hide-scrollbars", "--disable-lcd-text",
         "--font-render-hinting=none"]


class Browser:
    def __init__(self):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
        for flag in FLAGS + (["--no-sandbox"] if os.geteuid() == 0 else []):
            options.add_argument(flag)
        self.driver = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
        self.run = self.driver.execute_script

    def command(self, name, **parameters):
        return self.driver.execute_cdp_cmd(name, parameters)

    def look(self, scheme="light", width=1200, height=800, scale=1):
        self.command("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        self.command("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=scale,
                     mobile=False)

    def open(self, broker, page, text):
        self.driver.get(f"http://{broker.admin}/#{page}")
        self.sees(text)

    def texts(self, selector):
        return self.run("return [...document.querySelectorAll(arguments[0])].map(each => each.innerText)", selector)

    def sees(self, text, selector="body"):
        try:
            wait_for(lambda: text in "\n".join(self.texts(selector)), repr(text))
        except AssertionError as error:
            raise AssertionError(f"{error}; the page says {self.texts('body')[0][:2000]!r}") from None

    def sees_no(self, selector):
        try:
            wait_for(lambda: not self.texts(selector), f"a page without {selector}")
        except AssertionError as error:
            raise AssertionError(f"{error}; that says {self.texts(selector)}") from None

    def roles(self):
        """Returns (role, name) of all that a screen reader finds."""
        return [(node["role"]["value"], node.get("name", {}).get("value"))
                for node in self.command("Accessibility.getFullAXTree")["nodes"] if not node["ignored"]]

    def find(self, selector):
        return wait_for(lambda: self.driver.find_elements(By.CSS_SELECTOR, selector), selector)[0]

    def click(self, text):
        """Clicks the last link, button or option with the text, so a dialog comes before the page."""
        path = f'//*[self::a or self::button or self::option][.="{text}"][not(ancestor::dialog[not(@open)])]'
        wait_for(lambda: self.driver.find_elements(By.XPATH, path), text)[-1].click()

    def fill(self, **values):
        within = "dialog" if self.texts("dialog[open]") else "main"
        for name, value in values.items():
            self.run("arguments[0].value = arguments[1]", self.find(f"{within} [name={name}]"), value)

    def press(self, *keys):
        webdriver.ActionChains(self.driver).send_keys(*keys).perform()

    def dots(self, look):
        """Returns the number of such dots in each broker's row."""
        return self.run("""return [...document.querySelectorAll(".dots")].map(row =>
            [...row.querySelectorAll(arguments[0])].flatMap(path => path.getAttribute("d").match(/M/g)).length)""", look)

    def faults(self):
        """Returns the script errors and the violations of the security policy since the last call."""
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["source"] != "network"]
