"""Prints what the Python client exports: a line for each name, base class and parameter."""

import inspect

import leasehold_client


def parameters(name, function):
    for place, parameter in enumerate(inspect.signature(function).parameters.values()):
        is_named = parameter.kind in (parameter.KEYWORD_ONLY, parameter.VAR_KEYWORD)
        shown = parameter.name if is_named else f"{place}: {parameter.name}"
        default = "" if parameter.default is parameter.empty else f" = {parameter.default!r}"
        print(f"{name}({shown}{default})")


for name in leasehold_client.__all__:
    exported = getattr(leasehold_client, name)
    print(name)
    if inspect.isfunction(exported):
        parameters(name, exported)
    elif inspect.isclass(exported):
        ours = [base for base in exported.__mro__ if base.__module__.startswith("leasehold")]
        for base in exported.__mro__[1:]:
            if base.__name__ in leasehold_client.__all__ or issubclass(base, BaseException):
                print(f"{name} is {base.__name__}")
        for member in {member for base in ours for member in vars(base)}:
            value = inspect.getattr_static(exported, member)
            if member in ("__exit__", "__aexit__"):  # these have a descriptor
                value = getattr(exported, member)
            is_special = member.startswith("__") and inspect.isfunction(value)
            if not member.startswith("_") or (is_special and member != "__repr__"):
                print(f"{name}.{member}")
                if inspect.isfunction(value) and (member != "__init__" or name == "Client"):
                    parameters(f"{name}.{member}", value)
