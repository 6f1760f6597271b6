"""Uses ``gsanet app`` as a person does."""

from page_helpers import DONE, download, wait_until


def open_result(browser, address):
    """The page with its finished clip, in a browser that has stored nothing."""
    page = browser.new_page(reduced_motion="reduce")
    page.set_default_timeout(200_000)
    page.goto(address)
    wait_until(page, DONE)
    return page


def download_and_quit(page):
    """Returns the bytes of a WebM file."""
    content = download(page, "webm").path().read_bytes()
    page.click("#quit")
    page.wait_for_selector("#ended")
    return content
