"""The names of the package ``gsanet``."""

import runpy
import shutil

import lazy_loader

import gsanet


def test_type_checkers_see_all_names():
    assert lazy_loader.attach_stub("gsanet", gsanet.__file__)[2] == gsanet.__all__


def test_a_frozen_program_needs_no_stub(tmp_path):
    package = runpy.run_path(str(shutil.copy(gsanet.__file__, tmp_path)), run_name="gsanet")
    assert package["__all__"] == gsanet.__all__
