"""The warning for a decorator's fixed key that was meant as a template."""

from __future__ import annotations

import re
from collections.abc import Callable

from ..logs import warn_once

#: Captures the name in `{name}`, `{name.id}`, `%(name)s` and `<int:name>`. `{}` and `%s` have none.
PLACEHOLDER = r"\{(\w*)(?:[.\[!:][^{}]*)?\}|%\((\w+)\)[sd]|<(?:\w+:)?(\w+)>|%[sd]\b"


def warn_of_template(key: str, function: Callable[..., object]) -> None:
    """Warns only if a placeholder seems to refer to an argument, because braces are also Redis hash
    tags, as in "{user1}:x"."""
    import inspect

    names = ["".join(groups) for groups in re.findall(PLACEHOLDER, key)]
    try:
        parameters = inspect.signature(function).parameters if names else ()
    except Exception:  # some callables have no signature
        return
    for name in names if parameters else ():
        if name in (*parameters, "", "0", "id") or name.endswith("_id"):
            warn_once(
                f"the key %r is not a template, so {name or 'its placeholder'} is not filled in "
                "and all calls share this one key. Pass a function of the call's arguments "
                'instead, such as: lambda order_id: f"charges/{order_id}"',
                key,
            )
            return
