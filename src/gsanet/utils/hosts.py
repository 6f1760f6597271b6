"""Names and addresses of network hosts."""

import ipaddress


def is_loopback(host: str) -> bool:
    """Whether a host name or IP address is only reachable from this machine."""
    try:
        return ipaddress.ip_address(host.strip("[]")).is_loopback
    except ValueError:
        return host.lower() == "localhost"
