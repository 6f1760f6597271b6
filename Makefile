# Everything below sets itself up in .venv, with the versions of constraints.txt.
#   make demo       put the rabbit of the bundled clip on a new background (the light installation: no PyTorch)
#   make test       lint, types and tests: run it before a commit (installs everything, several GB)
#   make test-all   the same with the slow tests and those for Windows: run it before a release
#   make fast       the quick tests: files, images, videos, datasets, scores and the engine
#   make test-light the tests without PyTorch, in build/light: CI runs them on Windows and macOS
#   make quality    score the masks of all clips with labels, and compare them with the stored run
#   make results    print the scores of the manual and of benchmarks; make performance prints the times
#   make installer  build the installer for Windows into dist; make test-windows tests it under Wine
#   make docs       build the site with the manual and the Python API into build/site
#   make dist       build the wheel, the installer and the site of a release into dist

# ONNX Runtime has no wheels for later versions yet.
PYTHON ?= python$(shell cat .python-version)
VENV   := .venv
BIN    := $(VENV)/bin
LIGHT  := $(VENV)/.light
READY  := $(VENV)/.ready
ESLINT := .ci/eslint/node_modules/.bin/eslint
# constraints.txt has versions for Linux. Elsewhere, pip takes the newest versions with wheels.
PIP    := $(BIN)/python -m pip install --quiet --prefer-binary --disable-pip-version-check \
          $$($(BIN)/python -c 'import sys; print("-c constraints.txt" * (sys.platform == "linux"))')

.PHONY: help demo quality results performance test test-all test-light test-windows installer dist wheels docs chromium optional-chromium fast lint lint-page format graph clean

help:
	@sed -n '2,12s/^#   //p' Makefile

# Where python3-venv is missing, as on Debian, half of .venv is made; with its python gone the next call makes it whole.
.DELETE_ON_ERROR:

$(BIN)/python:
	@command -v $(PYTHON) >/dev/null || { echo "$(PYTHON) is missing: install it, or name another one with PYTHON=" >&2; exit 1; }
	$(PYTHON) -m venv $(VENV)

$(LIGHT): pyproject.toml constraints.txt | $(BIN)/python
	$(PIP) -e .
	touch $(LIGHT)

# torch comes first: resolving everything at once makes pip look at its many builds again and again.
# Tests compare scores with the last two. They ask for older NumPy and OpenCV than they need: taken as they are.
$(READY): pyproject.toml constraints.txt | $(BIN)/python
	$(PIP) torch torchvision
	$(PIP) -e '.[dev]'
	$(PIP) --no-deps vos-benchmark pysodmetrics
	touch $(LIGHT) $(READY)

demo: $(LIGHT)
	$(BIN)/gsanet demo -o out

docs: $(LIGHT)
	$(PIP) -e '.[docs]'
	$(BIN)/python docs/pages.py
	$(BIN)/zensical build --clean --strict

# Without ruff's cache: whether a file's imports are in order depends on where other files lie, which the cache does not know.
lint: $(READY) lint-page
	$(BIN)/ruff format --check .
	$(BIN)/ruff check --no-cache .
	$(BIN)/mypy

$(ESLINT): .ci/eslint/package-lock.json
	npm ci --prefix .ci/eslint --ignore-scripts --no-audit --no-fund
	touch $(ESLINT)

lint-page:
	@if command -v npm >/dev/null; then \
	    $(MAKE) --silent $(ESLINT) && $(ESLINT) --config .ci/eslint/eslint.config.mjs --max-warnings 0 src/gsanet/serve/static; \
	else echo "npm is missing, so the JavaScript of the page is not linted. Install Node.js 26."; fi

# One test more at once than there are processors, since some wait for browsers and other processes; four at most, for the memory's
# sake. Each on one thread, or they wait for each other.
# Byte code is kept, whatever the machine says: each process that a test starts would compile half a second of source.
test: selected = -m 'not slow'
test-all: test-light wheels test-windows
test test-all: lint optional-chromium
	at_once=$$($(BIN)/python -c 'import os; print(min(4, os.cpu_count() + 1))'); \
	PYTHONDONTWRITEBYTECODE= OMP_NUM_THREADS=1 $(BIN)/pytest -n $$at_once --dist loadscope --no-loadscope-reorder --durations 20 $(selected)

test-light:
	$(PYTHON) -m venv build/light
	PYTHON=build/light/bin/python .ci/light

wheels:
	PYTHON=$(PYTHON) .ci/wheels

# For the tests of the page: Debian's own, since the browsers that drivers bring come from elsewhere.
# The headless shell opens a page faster than the whole browser, which works, too.
CHROMIUM := command -v chromium-headless-shell >/dev/null || command -v chromium >/dev/null || .ci/debian-packages chromium-headless-shell
chromium:
	@$(CHROMIUM)

# It asks for no password.
optional-chromium:
	@export SUDO='sudo -n'; $(CHROMIUM) || echo "Chromium is missing. The summary names the browser tests that are skipped."

installer: $(LIGHT)
	.ci/debian-packages nsis
	$(PIP) uv
	PYTHON=$(BIN)/python installer/build_python.sh
	mkdir -p dist
	makensis -V2 -DVERSION=$$($(BIN)/python -c 'import gsanet; print(gsanet.__version__)') \
	    -DPYAV=$$(basename build/windows/av-*.whl) installer/gsanet.nsi

dist: installer docs
	$(BIN)/python -m pip wheel --quiet --no-deps --wheel-dir dist .
	$(BIN)/python -m zipfile --create dist/gsanet-site.zip build/site

test-windows: $(READY) chromium installer
	.ci/debian-packages wine wine64 binutils-mingw-w64-x86-64 xvfb xauth
	xvfb-run --auto-servernum $(BIN)/pytest tests/serve/windows_installer.py

fast: $(READY)
	OMP_NUM_THREADS=1 $(BIN)/pytest -m 'not slow and not process' -x -n 3 \
	    tests/utils tests/video tests/data tests/evaluation tests/prepare tests/segment --ignore tests/video/writers

# TRIAL="--sets subjects" passes options to the script.
quality: $(LIGHT)
	$(BIN)/python -m benchmarks.quality.run $(TRIAL)

results: $(LIGHT)
	$(BIN)/python -m benchmarks.paper.davis $(or $(DATA),DATA)/DAVIS_test
	$(BIN)/python -m benchmarks.quality.run $(TRIAL)

performance: $(READY)
	OMP_NUM_THREADS=1 $(BIN)/python -m benchmarks.speed.long_clips $(or $(CLIP),src/gsanet/assets/bunny.mp4)
	OMP_NUM_THREADS=1 $(BIN)/python -m benchmarks.speed.short_clips $(or $(CLIP),src/gsanet/assets/bunny.mp4) --phone
	OMP_NUM_THREADS=1 $(BIN)/python -m benchmarks.speed.features $(or $(CLIP),src/gsanet/assets/bunny.mp4)
	$(BIN)/python -m benchmarks.speed.live --stream

format: $(READY)
	$(BIN)/ruff format .
	$(BIN)/ruff check --no-cache --fix .

# After a change to the network's structure or to the weights: the graphs that run without PyTorch.
graph: $(READY)
	$(BIN)/python -m train_networks.package_graphs $(DATA) -o src/gsanet

clean:
	rm -rf out dist build .mypy_cache .ruff_cache .pytest_cache
