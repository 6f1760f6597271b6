"""Access with a token, errors at the start of a server, and names of options."""

import asyncio
import errno
import os
import socket
from dataclasses import fields

import httpx
import pytest
import typer

from gsanet.cli.app import app
from gsanet.cli.serve import option_help
from gsanet.serve.http.security import SecurityMiddleware
from gsanet.serve.http.server import address_of, check_host, listen, serve
from gsanet.serve.jobs import settings as job_settings
from gsanet.serve.jobs.limits import Limits
from gsanet.utils.errors import GsanetError
from gsanet.utils.hosts import is_loopback
from systems import system_error

TOKEN = "a token that is long enough"

ONLY_IN_THE_COMMAND = {
    "clips": "the upload",
    "out": "results are downloaded",
    "resume": "every job is new",
    "overwrite": "every job is new",
    "keep_location": "results of the service never have the location",
    "each": "an upload is one clip",
    "duration": "`end` replaces it",
    "truth": "a folder on the server",
    "preview": "the page has its own preview",
    "report": "a job has its own status",
    **dict.fromkeys(("fps", "levels"), "only for folders of frames"),
    **dict.fromkeys(("jobs", "shard", "piece", "engine", "address", "retries"), "the server schedules its jobs"),
}
"""Options of the command that a job does not have, and why."""


async def _application(scope, receive, send):
    await send({"type": "http.response.start", "status": 200, "headers": []})
    await send({"type": "http.response.body", "body": f"inside {scope['path']}".encode()})


def send_requests(*requests):
    """Answers to requests in sequence, with cookies as in a browser."""

    async def send_all():
        middleware = SecurityMiddleware(_application, TOKEN)
        transport = httpx.ASGITransport(app=middleware)
        async with httpx.AsyncClient(transport=transport, base_url="http://server.example") as client:
            return [await client.request(method, path, **kwargs) for method, path, kwargs in requests]

    return asyncio.run(send_all())


def test_only_login_form_static_files_and_health_need_no_token():
    page, job, docs, health = send_requests(
        ("GET", "/", {}), ("GET", "/v1/jobs/x", {}), ("GET", "/docs", {}), ("GET", "/v1/health", {})
    )
    assert page.status_code == 401 and "<form" in page.text and "inside" not in page.text
    assert job.status_code == 401 and "Bearer" in job.json()["detail"]
    assert docs.status_code == 401 and "<form" in docs.text
    assert health.status_code == send_requests(("GET", "/static/login.js", {}))[0].status_code == 200


def test_token_in_header_address_or_form():
    header, wrong = send_requests(
        ("GET", "/v1/jobs/x", {"headers": {"authorization": f"Bearer {TOKEN}"}}),
        ("GET", "/v1/jobs/x", {"headers": {"authorization": "Bearer guess"}}),
    )
    assert (header.status_code, wrong.status_code) == (200, 401)
    for method, path, options in (
        ("GET", "/?token=a+token+that+is+long+enough&__theme=dark", {}),
        ("POST", "/", {"data": {"token": TOKEN}}),
        ("POST", "/", {"data": {"token": " http://server.example/?token=a+token+that+is+long+enough#clip\n"}}),
    ):
        (after,) = send_requests((method, path, options | {"follow_redirects": True}))
        (login_answer,) = after.history
        assert login_answer.status_code == 303 and "token" not in login_answer.headers["location"]
        cookie = login_answer.headers["set-cookie"]
        assert "HttpOnly" in cookie and "SameSite=Lax" in cookie and TOKEN not in cookie
        assert after.text == "inside /"
    (wrong_answer,) = send_requests(("POST", "/", {"data": {"token": "guess"}}))
    assert wrong_answer.status_code == 401 and "not the token" in wrong_answer.text


def test_login_returns_to_the_requested_page():
    (answer,) = send_requests(("POST", "/docs", {"data": {"token": TOKEN}, "follow_redirects": True}))
    assert answer.text == "inside /docs"


def test_the_cookie_goes_only_to_a_random_path():
    """Browsers send cookies to every port of a host."""
    login = ("POST", "/", {"data": {"token": TOKEN}})
    (first, outside), (second,) = send_requests(login, ("GET", "/v1/jobs/x", {})), send_requests(login)
    assert "cookie" not in outside.request.headers and outside.status_code == 401
    root = first.headers["location"]
    assert f"Path={root};" in first.headers["set-cookie"] and root != second.headers["location"]
    assert send_requests(("GET", f"{root}v1/jobs/x", {}))[0].status_code == 401, "the path alone is no login"


def test_other_machines_need_a_long_token():
    check_host("127.0.0.1", None)
    check_host("0.0.0.0", TOKEN)
    with pytest.raises(GsanetError, match="needs a --token"):
        check_host("0.0.0.0", None)
    with pytest.raises(GsanetError, match="at least 16"):
        check_host("127.0.0.1", "short")
    assert is_loopback("localhost") and is_loopback("::1") and not is_loopback("127.0.0.1.evil.example")


@pytest.mark.parametrize(
    ("host", "address"), [("0.0.0.0", "127.0.0.1"), ("::", "[::1]"), ("::1", "[::1]"), ("a.example", "a.example")]
)
def test_printed_address_works_in_a_browser(host, address):
    assert address_of(host, 80) == f"http://{address}:80"


def test_connections_send_small_answers_at_once():
    with (
        listen("127.0.0.1", 0) as server,
        socket.create_connection(server.getsockname()),
        server.accept()[0] as accepted,
    ):
        assert accepted.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)


def test_port_in_use_and_unknown_host_are_errors(monkeypatch):
    monkeypatch.setattr("gsanet.serve.http.server.application", lambda *_, **__: _application)
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        with pytest.raises(
            GsanetError, match=rf"^cannot listen on 127.0.0.1:{port}: {system_error('address already in use')}"
        ):
            serve(port=port)

    def unknown_host(*_, **__):
        raise OSError(errno.EADDRNOTAVAIL, "Cannot assign requested address")

    monkeypatch.setattr(socket, "create_server", unknown_host)
    with pytest.raises(GsanetError, match="cannot assign requested address"):
        serve()


def test_missing_temporary_folder_is_an_error(monkeypatch, tmp_path):
    """As in a read-only container."""
    monkeypatch.setenv("TMPDIR", str(tmp_path / "gone"))
    with pytest.raises(GsanetError, match=r"^cannot create a folder for uploads and results: .*TMPDIR"):
        serve(port=0)


@pytest.mark.skipif(not hasattr(os, "getuid"), reason="no user IDs here")
def test_the_folder_for_jobs_must_belong_to_the_user(monkeypatch, tmp_path):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    monkeypatch.setattr("os.getuid", lambda: tmp_path.stat().st_uid + 1)
    with pytest.raises(GsanetError, match="belongs to another user or server"):
        serve(port=0)


def test_command_service_and_server_use_the_same_option_names():
    root = typer.main.get_command(app)
    command_options = {param.name for param in root.commands["segment"].params if param.name != "help"}
    of_the_server = {"model", "runtime", "device", "precision", "batch"}
    not_in_jobs = {*job_settings.OF_THE_SERVER, *of_the_server, *ONLY_IN_THE_COMMAND}
    job_options = set(vars(job_settings.JobOptions()))
    assert command_options - not_in_jobs <= job_options
    assert not not_in_jobs & job_options
    assert command_options & job_options <= set(option_help())
    server = {param.name for param in root.commands["serve"].params}
    assert of_the_server <= server
    assert {field.name for field in fields(Limits)} - {"upload_timeout", "worker_timeout"} <= server, "errors name them"
