"""Parses gateway addresses as the CLI does (`clients/cases/addresses.table`). Errors never quote an
address, because it may contain a secret."""

from __future__ import annotations

import os
import re
import urllib.parse
from typing import NamedTuple

FILE_OPTIONS = ("ca", "cert", "key", "credentials_file")
HOST_AND_PORT = r"(?ai)([\w.-]+|\[[\da-f.]*:[\da-f:.]+(?:%25[\w.~-]+)?\])(?::(\d{1,5}))?"
#: A mistyped separator or a trailing comment.
OPTION_TYPO = r"[?\r\n]|\s[#;]|([;&, ]|%26|%3[bfBF])\s*[\w-]+="
#: Also a fragment, a variable that was not expanded, or a stray last character.
PATH_TYPO = OPTION_TYPO + r"""|#|\{\{|\$[{(A-Z]|\B\$[a-z_]|[\\'"`;,&\s]$"""


class Address(NamedTuple):
    scheme: str
    host: str
    port: int
    authority: str  # the `Host` header
    prefix: str
    files: dict[str, str]


def parse_addresses(given: tuple[str, ...]) -> list[Address]:
    """Parses `https://A,B/PREFIX?OPTIONS`. A URL without options uses those of the last one."""
    for text in (it for it in given if "://" not in it):
        shown = text if re.fullmatch(HOST_AND_PORT, text) and ":" in text else "HOST:PORT"
        raise ValueError(
            f'the address has no scheme. Use Client("redis://{shown}") or another store\'s URL, or '
            f'Client("http://{shown}") for a gateway.'
        )
    urls = re.split(r",(?=[^,]*://)", ",".join(map(str.strip, ",".join(given).split(","))))
    shared = urls[-1].partition("?")[2]
    return [it for url in urls for it in parse_url(url if "?" in url else f"{url}?{shared}")]


def parse_url(url: str) -> list[Address]:
    if not (parts := re.fullmatch(r"(?is)(https?)://([^/?]*)([^?]*)\?(.*)", url)):
        raise ValueError("a store URL cannot be combined with other addresses. Pass only one.")
    scheme, hosts, path, query = parts[1].lower(), *parts.groups()[1:]
    if "@" in hosts or ("@" in path and ":" in hosts):
        raise ValueError("a gateway address cannot contain a user or a password. Pass `token`.")
    if re.search(PATH_TYPO, path):
        raise ValueError("the gateway's path has a stray character. Remove or percent-encode it.")
    files, usual = parse_files(query), 443 if scheme == "https" else 80
    if scheme == "http" and files.keys() - {"credentials_file"}:
        raise ValueError("`ca`, `cert` and `key` have no effect on http://. Use https://.")
    prefix, addresses = urllib.parse.quote(path.rstrip("/"), "/%:@+,=;"), []
    for found in (re.fullmatch(HOST_AND_PORT, it) for it in hosts.split(",")):
        if not found or not 0 < (port := int(found[2] or usual)) < 65536:
            raise ValueError("invalid gateway host or port. Use the form http://127.0.0.1:7600.")
        host, authority = found[1].strip("[]"), found[1] + (f":{port}" if port != usual else "")
        addresses.append(Address(scheme, host.replace("%25", "%"), port, authority, prefix, files))
    return addresses


def parse_files(query: str) -> dict[str, str]:
    files: dict[str, str] = {}
    for name, _, value in (it.partition("=") for it in query.split("&") if it):
        if name not in FILE_OPTIONS or name in files or not value or re.search(OPTION_TYPO, value):
            raise ValueError(
                f"a gateway address only supports the options {', '.join(FILE_OPTIONS)}. Set each "
                "to a file at most once, and separate them with `&`."
            )
        files[name] = urllib.parse.unquote(value)
    if ("cert" in files) != ("key" in files):
        raise ValueError("`cert` and `key` must be set together")
    if "credentials_file" in files and not os.path.isabs(files["credentials_file"]):
        raise ValueError("`credentials_file` must be an absolute path")
    return files
