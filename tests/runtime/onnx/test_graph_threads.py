"""A thread can limit the CPU threads of the graphs that it runs."""

from concurrent.futures import ThreadPoolExecutor
from unittest.mock import Mock

from gsanet.runtime.onnx.graph import Graph, limit_graph_threads


def test_the_limit_holds_only_in_its_block_and_its_thread(monkeypatch):
    opened = Mock(side_effect=lambda source, name, threads: Mock(run=lambda *_: [threads]))
    monkeypatch.setattr("gsanet.runtime.onnx.graph.new_session", opened)
    with limit_graph_threads(2), ThreadPoolExecutor(1) as pool:
        graph = Graph("graph", str, threads=4)
        assert graph.run(None, {}) == [2] and opened.call_count == 1
        assert pool.submit(graph.run, None, {}).result() == [4]
    assert graph.run(None, {}) == [4] and opened.call_count == 2
