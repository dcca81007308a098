"""Prints each way in which a program can use the Python package. A compatible change only adds lines."""

import inspect
import re

import tandem_client
from tandem_client import pytest_plugin

PROTOCOLS = {"__init__", "__enter__", "__exit__", "__aenter__", "__aexit__"}


def describe_function(name, function):
    parameters = inspect.signature(function).parameters.values()
    named = [each for each in parameters if each.kind not in (each.VAR_POSITIONAL, each.VAR_KEYWORD)]
    required = ", ".join(each.name for each in named if each.default is each.empty)
    yield f"{name}({required}){' is awaited' if inspect.iscoroutinefunction(function) else ''}"
    for position, parameter in enumerate(named):
        default = "" if parameter.default is parameter.empty else f"={parameter.default!r}"
        # A sentinel's address differs in each process.
        yield f"{name} takes {parameter.name}{re.sub(' at 0x[0-9a-f]+>', '>', default)}"
        if parameter.kind != parameter.KEYWORD_ONLY:
            yield f"{name} takes {parameter.name} at position {position}"
    for options in re.findall(r"Unpack\[(\w+)\]", str(function.__annotations__)):
        yield from (f"{name} takes {option}" for option in function.__globals__[options].__annotations__)


def describe_class(name, value):
    for base in value.__mro__[1:]:
        if issubclass(base, Exception):
            yield f"{name} is a {base.__name__}"
    for member, attribute in inspect.getmembers(value):
        if member in dir(Exception) and member != "__init__" or member.startswith("_") and member not in PROTOCOLS:
            continue
        # Programs construct only clients and exceptions.
        if member == "__init__" and not (name.endswith("Tandem") or issubclass(value, Exception)):
            continue
        yield f"{name}.{member}"
        if inspect.isfunction(attribute):
            yield from describe_function(f"{name}.{member}", attribute)


def describe_package():
    for name in tandem_client.__all__:
        yield name
        if inspect.isclass(value := getattr(tandem_client, name)):
            yield from describe_class(name, value)
    yield from (f"fixture {name}" for name in dir(pytest_plugin) if name.startswith("tandem"))


print("\n".join(sorted(set(describe_package()))))
