"""Opens the networks that the option `refine` names, also beside fake networks."""

from gsanet.model_files.models import packaged_model
from gsanet.model_files.packaged import with_tracker
from gsanet.runtime.devices import CPU
from gsanet.segment.networks.load import Networks, load_tracker
from gsanet.segment.options import Options

LITE = packaged_model("lite")


def tracker_files(name="lite"):
    return with_tracker(LITE, name).tracker


def open_tracker(name="lite", devices=CPU):
    return load_tracker(tracker_files(name), devices)


def open_refinement(name, side=None):
    networks = Networks(Options(refine=name, refine_size=side))
    return networks.image_refiner or networks.tracker
