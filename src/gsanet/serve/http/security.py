"""Middleware that checks host, origin, token and body size of every request."""

import re
import secrets
from pathlib import Path
from urllib.parse import parse_qs, urlencode, urlsplit

from starlette.datastructures import MutableHeaders
from starlette.requests import Request
from starlette.responses import HTMLResponse, JSONResponse, RedirectResponse, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from gsanet.serve.http.uploads import RequestBody
from gsanet.serve.jobs.limits import RequestError
from gsanet.utils.hosts import is_loopback

SHORTEST_TOKEN = 16

HEALTH = "/v1/health"
"""Path for health checks. It needs no token."""

_MAX_LOGIN_BYTES = 10_000
"""Maximum size of a login form. Uploads have their own limit, and no other request has a body."""

_LOGIN_PAGE = Path(__file__).parents[1] / "static" / "login.html"
"""The form is sent to the URL of the page."""

_WRONG_TOKEN = '<p class="wrong" role="alert">That is not the token. An address works only until gsanet ends.</p>'

_STATIC = "/static/"
"""The scripts and images of the package. They need no token."""

_COOKIE = "gsanet-login"

_ROOT = re.compile(r"/login-[0-9a-f]{32}(?=/)")
"""Start of the paths of a browser that has logged in, at this server or an earlier one."""

PAGES = ("/", "/docs")
"""Pages that show the login form to clients without a token."""

_HEADERS = {
    "content-security-policy": (
        "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data: blob:; media-src 'self' blob:; "
        "connect-src 'self' blob:; frame-ancestors 'none'; form-action 'self'; base-uri 'none'; object-src 'none'"
    ),
    "x-content-type-options": "nosniff",
    "referrer-policy": "same-origin",
    "cache-control": "no-cache",  # browsers check for a new version of each file
    "cross-origin-resource-policy": "same-origin",
}


class SecurityMiddleware:
    """ASGI middleware that checks requests before the application handles them.

    Browsers send a cookie to all ports of a host (RFC 6265, section 8.5). So the login cookie holds only below a random
    path, which other servers do not know. The application gets the requests without this part of their path.

    Args:
        token: access token. None: clients need no token, but must use a host name of this machine.
    """

    def __init__(self, app: ASGIApp, token: str | None) -> None:
        self._app, self._token, self._cookie = app, token, secrets.token_hex()
        self._root = f"/login-{secrets.token_hex(16)}"

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await self._app(scope, receive, send)
            return
        if root := _ROOT.match(scope["path"]):
            scope = {**scope, "path": scope["path"][root.end() :]}
        request, body = Request(scope), RequestBody(receive, _MAX_LOGIN_BYTES)
        response: Response | None = None
        try:
            self._check_host(request)
            check_origin(request)
            has_token_in_url = scope["path"] in PAGES and "token" in request.query_params
            if self._token is not None and (has_token_in_url or not self._is_authenticated(request)):
                response = await self._login(request, body)
        except RequestError as error:
            await body.drain()  # some clients read the response only after they have sent the body
            response = await error_response(request, error)
        await (response or self._app)(scope, receive, _with_headers(send))

    def _check_host(self, request: Request) -> None:
        """Reject unknown host names, as a protection against DNS rebinding.

        Another site could point its own host name to this machine and then read the responses. A server with a token
        accepts all host names, because the site does not know the token.

        Raises:
            RequestError: 400, the header ``Host`` is invalid; 421, the server has no token and the host is not local.
        """
        try:
            host = urlsplit(f"//{request.headers.get('host', '')}").hostname or ""
        except ValueError:
            raise RequestError("the Host header is invalid") from None
        if self._token is None and not is_loopback(host):
            raise RequestError(
                f"this server does not accept the host name {host[:80]!r}: use 127.0.0.1 or localhost", 421
            )

    def _is_authenticated(self, request: Request) -> bool:
        if request.scope["path"] == HEALTH or request.scope["path"].startswith(_STATIC):
            return True
        scheme, _, token = request.headers.get("authorization", "").partition(" ")
        if scheme.lower() == "bearer" and self._is_token(token.strip()):
            return True
        return secrets.compare_digest(request.cookies.get(_COOKIE, "").encode(), self._cookie.encode())

    def _is_token(self, token: str) -> bool:
        return self._token is not None and secrets.compare_digest(token.encode(), self._token.encode())

    async def _login(self, request: Request, body: RequestBody) -> Response:
        """Check the token from the URL or the login form and store a cookie in the browser.

        The redirect removes the token from the address bar.

        Raises:
            RequestError: 401, the path is not a page.
        """
        path = request.scope["path"]
        if path not in PAGES:
            raise RequestError("this server needs a token: send it as `Authorization: Bearer TOKEN`", 401)
        token = request.query_params.get("token", "")
        if request.method == "POST":
            content = b"".join([chunk async for chunk in body])
            token = parse_qs(content.decode("utf-8", "replace")).get("token", [""])[0]
            token = token if self._is_token(token) else _pasted_token(token)
        if not (self._is_token(token) or self._is_authenticated(request)):
            error = _WRONG_TOKEN if token else ""
            return HTMLResponse(_LOGIN_PAGE.read_text("utf-8").replace("<!-- error -->", error), 401)
        query = urlencode([(name, value) for name, value in request.query_params.multi_items() if name != "token"])
        secure = "; Secure" if request.scope["scheme"] == "https" else ""
        # Browsers send a strict cookie neither after a link in a web mail, nor after the redirect that follows it.
        cookie = f"{_COOKIE}={self._cookie}; Path={self._root}/; HttpOnly; SameSite=Lax{secure}"
        return RedirectResponse(self._root + (f"{path}?{query}" if query else path), 303, {"set-cookie": cookie})


def _pasted_token(text: str) -> str:
    """The token in a *text* that is the printed address of the server, or has spaces around it."""
    query = text.strip().partition("#")[0].partition("?")[2]
    return parse_qs(query).get("token", [text.strip()])[0]


def check_origin(request: Request) -> None:
    """Reject cross-site requests (CSRF protection).

    Raises:
        RequestError: 403, the request comes from a page of another site.
    """
    if request.method in ("GET", "HEAD", "OPTIONS"):
        return
    origin = request.headers.get("origin")
    if request.headers.get("sec-fetch-site") in ("cross-site", "same-site") or (
        origin and origin.partition("://")[2].lower() != request.headers.get("host", "").lower()
    ):
        raise RequestError("requests from pages of other sites are not allowed", 403)


async def error_response(request: Request, error: Exception) -> JSONResponse:
    """Convert an error to a JSON response with a message of one line."""
    request_error = error if isinstance(error, RequestError) else RequestError(str(error), 422)
    headers = {} if request_error.after is None else {"retry-after": str(request_error.after)}
    if request_error.status == 401:
        headers["www-authenticate"] = "Bearer"
    return JSONResponse({"detail": str(request_error), **request_error.details}, request_error.status, headers)


def _with_headers(send: Send) -> Send:
    async def sending(message: Message) -> None:
        if message["type"] == "http.response.start":
            headers = MutableHeaders(scope=message)
            for name, value in _HEADERS.items():
                headers.setdefault(name, value)
        await send(message)

    return sending
