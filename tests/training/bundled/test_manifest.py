"""The bundled files and the log of their run."""

import json
from pathlib import Path

import bundled_weights
from bundled_weights.samples import sha256
from gsanet.weights.packaged import PACKAGED_REFINER


def test_all_bundled_networks_after_the_first_are_of_the_logged_run():
    manifest = json.loads((Path(bundled_weights.__file__).parent / "log" / "manifest.json").read_text())
    logged = {Path(name).name: digest for name, digest in (manifest["files"] | manifest["inputs"]).items()}
    folder = PACKAGED_REFINER.parent
    for file in (*folder.glob("lite.refiner.*"), folder / "matting.onnx"):
        assert sha256(file) == logged.get(file.name), file.name
