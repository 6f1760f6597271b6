"""The HTML report is a single file without external resources."""

import base64
import io
import json
import re
import subprocess
from dataclasses import replace
from html import unescape
from html.parser import HTMLParser

import numpy as np
import pytest
from discs import LENGTHS, SIZE, disc
from PIL import Image

from gsanet.evaluation import Result, evaluate
from gsanet.evaluation.report import write_report
from gsanet.evaluation.report.overlays import FALSE, MISSED, TRUE, most_different, paint, rank
from gsanet.evaluation.report.page import Series, environment, histogram, render

VOID_TAGS = {"meta", "img", "br", "link", "input"}


class Page(HTMLParser):
    """Checks that tags close in order, and collects ids, links, images and text."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.open: list[str] = []
        self.ids: list[str] = []
        self.links: list[str] = []
        self.images: list[str] = []
        self.text = ""
        self.feed(text)
        assert self.open == []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        values = dict(attrs)
        self.ids += [values["id"]] if values.get("id") else []
        self.links += [values["href"]] if values.get("href") else []
        self.images += [values["src"]] if values.get("src") else []
        if tag not in VOID_TAGS:
            self.open.append(tag)

    def handle_startendtag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        pass

    def handle_endtag(self, tag: str) -> None:
        assert self.open.pop() == tag

    def handle_data(self, data: str) -> None:
        self.text += data


@pytest.fixture
def evaluation(pred, gt):
    return evaluate(pred, gt, "ours <1>", stability=True)


@pytest.fixture
def other_evaluation(worse, gt):
    return evaluate(worse, gt, "theirs", stability=True)


def test_report_has_no_external_resources(evaluation, other_evaluation, tmp_path):
    write_report([evaluation, other_evaluation], tmp_path / "report.html")
    text = (tmp_path / "report.html").read_text(encoding="utf-8")
    page = Page(text)
    assert not re.search(r"https?:|//[a-z]+\.|@import|url\(", text)
    assert all(link.startswith("#") and link[1:] in page.ids for link in page.links)
    assert len(page.ids) == len(set(page.ids))
    assert str(tmp_path) not in text
    for image in page.images:
        kind, _, data = image.partition(";base64,")
        assert kind == "data:image/jpeg"
        assert Image.open(io.BytesIO(base64.b64decode(data))).size == (SIZE[1], SIZE[0])
    assert len(page.images) >= 8
    assert "ours <1> against theirs" in page.text
    assert "too few to tell" in page.text
    for name in LENGTHS:
        assert f"s-{name}" in page.ids


def test_report_has_scores_and_choices(evaluation):
    page = Page(render([evaluation]))
    for column in ("J&F", "J", "F", "stability"):
        assert f"{100 * evaluation.result.overall[column]:.1f}" in page.text
    for sentence in evaluation.result.choices:
        assert sentence in page.text
    assert "Side by side" not in page.text


def test_warnings_are_shown_and_escaped(evaluation):
    evaluation.result.warnings.append("duck: <b>odd</b>")
    assert "duck: <b>odd</b>" in Page(render([evaluation])).text


HOSTILE = '<script>alert("x")</script>'


def test_html_in_names_is_escaped(gt, pred, worse):
    """HTML in names of runs, sequences, frames and classes, and in warnings, is escaped."""
    runs = []
    for folder, name in ((pred, f"{HOSTILE} one"), (worse, '\'onmouseover="alert(2)" & two')):
        run = evaluate(folder, gt, name, protocol_name="youtube-objects", stability=True)
        run.result.warnings.append(f"{HOSTILE} warned")
        run.result.choices.append(f"{HOSTILE} chosen by {name}")
        run.result.facts |= {"device": f"{HOSTILE} device", "gsanet": f"{HOSTILE} version"}
        run.result.classes = {f"{HOSTILE} class": run.result.overall}
        for i, sequence in enumerate(run.result.sequences):
            html_name = f"{HOSTILE}{i}"
            run.files[i] = replace(run.files[i], name=html_name)
            for kind in (run.files[i].gt, run.files[i].pred, run.files[i].rgb):
                kind |= {f"<b>{frame}": path for frame, path in kind.items()}
            sequence.name, sequence.frames = html_name, [f"<b>{frame}" for frame in sequence.frames]
        runs.append(run)
    for selection in (runs, runs[:1]):
        text = render(selection)
        page = Page(text)
        assert len(re.findall("<script", text)) == 1, "only the script of the page"
        assert "<b><" not in text and "<b>0" not in text and 'onmouseover="' not in text
        assert all(link.startswith("#") and link[1:] in page.ids for link in page.links)
        for word in ("one", "warned", "chosen", "device", "version", "class"):
            assert f"{HOSTILE} {word}" in page.text, word
        assert f"{HOSTILE}0" in page.text and "<b>00000" in page.text


def test_run_loaded_from_json_is_compared_without_images(evaluation, other_evaluation, tmp_path):
    other_evaluation.result.save(tmp_path / "theirs.json")
    loaded = Result.load(tmp_path / "theirs.json")
    assert "against theirs" in Page(render([evaluation, loaded])).text
    assert Page(render([loaded])).images == []


@pytest.mark.parametrize("protocol", ["fbms", "youtube-objects", "vsod"])
def test_report_of_other_protocols(pred, gt, worse, protocol):
    runs = [evaluate(folder, gt, protocol_name=protocol) for folder in (pred, worse)]
    page = Page(render(runs))
    assert runs[0].result.headline in page.text
    assert page.images


def test_overlay_colors_show_errors():
    gt, pred = disc(30, 24, 10), disc(36, 24, 10)
    painted = paint(pred, gt, None).astype(int)
    for region, color in ((pred & gt, TRUE), (pred & ~gt, FALSE), (gt & ~pred, MISSED)):
        assert np.abs(painted[region] - color).max() < 30
    assert len(np.unique(painted[~(pred | gt)])) == 1
    wide = paint(np.tile(pred, (1, 20)), np.tile(gt, (1, 20)), None)
    assert wide.shape[1] == 480


def test_ranked_frames_keep_their_distance(evaluation, other_evaluation):
    worst = rank(evaluation.result, 3)
    assert len({r.sequence for r in worst}) == 3
    values = [np.mean([s.values["J"], s.values["F"]], axis=0).min() for s in evaluation.result.sequences]
    assert sorted(r.value for r in worst) == pytest.approx(sorted(values))
    assert worst[0].value <= worst[1].value
    evaluation.result.sequences[0].areas = [0.0] * len(evaluation.result.sequences[0].frames)
    assert all(r.sequence != "duck" for r in rank(evaluation.result, 8, best=True))
    differing = most_different(other_evaluation.result, evaluation.result, 2)
    assert abs(differing[0].value) >= abs(differing[1].value) > 0


PLOTS = environment().get_template("plots.html.j2").module


def test_plots_of_any_number_of_frames():
    for count in (1, 2, 300):
        frames = [f"{i:05d}" for i in range(count)]
        plot = PLOTS.over_time([Series("J", "m-j", [0.5] * count)], frames, "t")
        assert plot.count("<polyline") == (count > 1)
        assert plot.count("<circle") == (count == 1)
        attribute = re.search('data-frames="([^"]*)"', plot)
        assert attribute and json.loads(unescape(attribute[1])) == frames
    series = [Series("J", "run0", [1.0]), Series("K", "run1", [0.0])]
    assert "nan" not in PLOTS.histogram(*histogram(series), "t")
    assert 'class="loss"' in PLOTS.difference_bar(-0.5)


@pytest.mark.process
def test_report_in_a_browser(chromium, evaluation, other_evaluation, tmp_path):
    """In a browser with the width of a phone, the script runs, a click sorts the table, and nothing overflows."""
    probe = """<script>addEventListener("load", () => {
      const heads = document.querySelectorAll("table.sortable thead th");
      heads[3].click();
      const plot = document.querySelector("svg.time"), box = plot.getBoundingClientRect();
      plot.dispatchEvent(new PointerEvent("pointermove", {clientX: box.right - 1, clientY: box.top + 5}));
      const root = document.documentElement;
      root.dataset.order = [...document.querySelectorAll("table.sortable tbody th")].map((t) => t.textContent).join();
      root.dataset.readout = document.querySelector(".readout").textContent;
      root.dataset.overflow = root.scrollWidth - root.clientWidth;
      root.dataset.cut = [...document.querySelectorAll("svg text")].filter((t) => t.getBBox().x < 0).length;
      root.dataset.broken = [...document.images].filter((i) => i.complete && !i.naturalWidth).length;
    });</script>"""
    path = tmp_path / "probe.html"
    widest = PLOTS.histogram(*histogram([Series("J", "run0", [1.0])]), "t")  # has the label 100 %
    path.write_text(
        render([evaluation, other_evaluation]).replace("</body>", f"{widest}{probe}</body>"), encoding="utf-8"
    )
    command = [chromium, "--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run"]
    command += ["--disable-background-networking", "--disable-component-update", "--disable-sync"]
    command += [f"--user-data-dir={tmp_path / 'profile'}", "--window-size=390,900"]
    process = subprocess.run([*command, "--dump-dom", path.as_uri()], capture_output=True, text=True, timeout=120)
    html = re.search(r"<html[^>]*>", process.stdout)
    assert html, process.stderr[-500:]
    data = dict(re.findall(r'data-(\w+)="([^"]*)"', html.group()))
    scores = {s.name: s.summary["J&F"] for s in evaluation.result.sequences}
    assert data["order"] == ",".join(sorted(scores, key=lambda name: -scores[name]))
    assert unescape(data["readout"]).startswith("frame 00007: ours <1> ")
    assert int(data["overflow"]) <= 0
    assert data["broken"] == data["cut"] == "0"
