"""Prints the package's public surface, which `client-web/sdk/test/surface.test.ts` compares with that of the releases.

Each line states one fact, so a compatible change only adds lines. Types are read from the source, because their text at run time depends
on the version of Python.
"""

import ast
import inspect
import re
from collections.abc import Callable, Iterator
from pathlib import Path

import rookery

STATEMENTS = [node for file in sorted(Path(rookery.__file__).parent.glob("*.py")) for node in ast.parse(file.read_bytes()).body]
ALIASES = {
    ast.unparse(node.target): node.value
    for node in STATEMENTS
    if isinstance(node, ast.AnnAssign) and ast.unparse(node.annotation) == "TypeAlias"
}


def type_text(node: ast.expr) -> str:
    """Expands the aliases that are not exported, because their names may change."""
    private = ALIASES.keys() - rookery.__all__
    return re.sub(r"\w+", lambda word: type_text(ALIASES[word[0]]) if word[0] in private else word[0], ast.unparse(node))


def parameters(path: str, function: Callable[..., object]) -> Iterator[str]:
    found = [one for one in inspect.signature(function).parameters.values() if one.name != "self"]
    yield f"{path} requires ({', '.join(one.name for one in found if one.default is one.empty)})"
    for position, one in enumerate(found):
        if one.kind is not one.KEYWORD_ONLY:
            yield f"{path}({one.name}) is {one.kind.description}, at {position}"


def types(path: str, node: ast.FunctionDef) -> Iterator[str]:
    yield f"{path} returns {type_text(node.returns)}"
    for one in ast.walk(node.args):
        if isinstance(one, ast.arg) and one.annotation:
            yield f"{path}({one.arg}): {type_text(one.annotation)}"


def members(exported: type, definition: ast.ClassDef) -> Iterator[str]:
    name = definition.name
    yield from (f"{name} extends {ast.unparse(base)}" for base in definition.bases)
    if "__init__" in vars(exported):
        yield from parameters(name, exported.__init__)
    for node in definition.body:
        match node:
            case ast.AnnAssign(target=ast.Name(field)) if not field.startswith("_"):
                yield f"{name}.{field}: {type_text(node.annotation)}"
            case ast.FunctionDef("__init__"):
                yield from types(name, node)
                assigned = (one.attr for one in ast.walk(node) if isinstance(one, ast.Attribute) and isinstance(one.ctx, ast.Store))
                yield from (f"{name}.{attribute}" for attribute in assigned if not attribute.startswith("_"))
            case ast.FunctionDef(method) if not method.startswith("_") or (method.endswith("__") and method != "__post_init__"):
                if isinstance(getattr(exported, method), property):
                    yield f"{name}.{method}: {type_text(node.returns)}"
                else:
                    yield from parameters(f"{name}.{method}", getattr(exported, method))
                    yield from types(f"{name}.{method}", node)


def surface() -> Iterator[str]:
    for name in rookery.__all__:
        yield f"rookery exports {name}"
        if name in ALIASES:
            yield f"{name} = {type_text(ALIASES[name])}"
            continue
        exported = getattr(rookery, name)
        [definition] = ast.parse(inspect.getsource(exported)).body
        if isinstance(definition, ast.ClassDef):
            yield from members(exported, definition)
        else:
            yield from parameters(name, exported)
            yield from types(name, definition)


if __name__ == "__main__":
    print("\n".join(surface()))
