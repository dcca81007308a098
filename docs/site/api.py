"""Generates the pages of the API reference from openapi.yaml: an index, and a page of routes for each tag."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass

import yaml
from examples import continued
from schemas import OBJECTS_PAGE, Object, Schemas, definition, one_line

INDEX = "reference/api.md"
FOLDER = "reference/api/"
CONVENTIONS_PAGE = "conventions.md"
EXAMPLE = re.compile(r"(?ms)^```\n(.*?)^```$")
# Only a command that ends on its line can be broken safely.
CURL_COMMAND = re.compile(r"""(?m)^curl (?:'[^'\n]*'|"[^"\n]*"|[^'"\\#\n])*$""")
PARAMETER_TITLES = {"path": "Path parameters", "query": "Query parameters", "header": "Request headers"}
INTRODUCTION = f"""# API reference

These pages are generated from [openapi.yaml](../openapi.yaml), which every node also serves at `/openapi.yaml`.
[HTTP API](http.md) has the rules that all routes share, [Conventions](api/{CONVENTIONS_PAGE}) their tokens and headers,
and [Objects](api/{OBJECTS_PAGE}) the fields of their responses."""


@dataclass
class Route:
    method: str
    path: str
    operation: Object

    @property
    def name(self) -> str:
        return f"{self.method.upper()} {self.path}"

    @property
    def anchor(self) -> str:
        return "-".join(re.findall(r"\w+", self.name.lower()))


def title(tag: Object) -> str:
    return str(tag.get("x-displayName", tag["name"].capitalize()))


def label(text: str) -> str:
    """Not a heading, so that a search for a field leads to its route."""
    return f'<p class="label">{text}</p>'


def shell_blocks(description: str) -> str:
    description = CURL_COMMAND.sub(lambda command: continued(command[0]), description)
    return EXAMPLE.sub(r"```sh\n\1```\n", description)


def examples(media: Object) -> Iterator[str]:
    named = media.get("examples", {"": {"value": media["example"]}} if "example" in media else {})
    for example in named.values():
        value = example["value"]
        caption = f' title="{example["summary"]}"' if "summary" in example else ""
        if isinstance(value, str):
            yield f"```text{caption}\n{value.strip()}\n```"
        else:
            yield f"```json{caption}\n{json.dumps(value, indent=2, ensure_ascii=False)}\n```"


class Reference:
    def __init__(self, text: str) -> None:
        self.specification: Object = yaml.safe_load(text)
        self.schemas = Schemas(self.specification)

    def pages(self) -> dict[str, str]:
        """The Markdown by its place in the site, in the order of the navigation."""
        pages = {f"{tag['name']}.md": self.tag_page(tag) for tag in self.specification["tags"]}
        pages |= {OBJECTS_PAGE: self.schemas.page(), CONVENTIONS_PAGE: self.conventions()}
        return {INDEX: self.index()} | {FOLDER + name: text for name, text in pages.items()}

    def routes(self, tag: Object) -> list[Route]:
        return [
            Route(method, path, operation)
            for path, operations in self.specification["paths"].items()
            for method, operation in operations.items()
            if operation["tags"][0] == tag["name"]
        ]

    def index(self) -> str:
        # A search should lead to the route itself.
        parts = ["---\nsearch: { exclude: true }\n---", INTRODUCTION]
        for tag in self.specification["tags"]:
            rows = [
                f"| [`{route.name}`](api/{tag['name']}.md#{route.anchor}) | {route.operation['summary']} |"
                for route in self.routes(tag)
            ]
            parts += [f"## {title(tag)}", "\n".join(["| Route | Purpose |", "|---|---|", *rows])]
        return "\n\n".join(parts)

    def conventions(self) -> str:
        components = self.specification["components"]
        parts = ["# Conventions", shell_blocks(self.specification["info"]["description"]), "## Tokens"]
        for name, scheme in components["securitySchemes"].items():
            parts.append(definition(f"Authorization: {name.capitalize()}", [], scheme["description"]))
        parts.append("## Response headers")
        for name, header in components["headers"].items():
            parts += [f"### {name}", self.schemas.description(header["schema"], header.get("description", ""))]
        return "\n\n".join(parts)

    def tag_page(self, tag: Object) -> str:
        parts = [f"# {title(tag)}", tag["description"]]
        for route in self.routes(tag):
            parts += self.section(route)
        return "\n\n".join(parts)

    def section(self, route: Route) -> Iterator[str]:
        operation = route.operation
        description = operation.get("description", "")
        yield f"## {route.name} {{#{route.anchor} .route}}"
        yield operation["summary"]
        if example := EXAMPLE.search(description):
            yield shell_blocks(example[0])
        yield shell_blocks(EXAMPLE.sub("", description, count=1))
        if "requestBody" in operation:
            yield from self.body(self.schemas.resolve(operation["requestBody"]))
        yield from self.parameters(operation)
        responses = self.responses(operation)
        for status, response in responses.items():
            if status.startswith("2"):
                yield from self.success(status, response)
        yield from self.others({status: item for status, item in responses.items() if not status.startswith("2")})

    def responses(self, operation: Object) -> dict[str, Object]:
        own = dict(operation["responses"])
        shared = self.schemas.resolve(own.pop("default"))["x-statuses"]
        return {status: self.schemas.resolve(item) for status, item in sorted((shared | own).items())}

    def parameters(self, operation: Object) -> Iterator[str]:
        parameters = [self.schemas.resolve(parameter) for parameter in operation.get("parameters", [])]
        for place, heading in PARAMETER_TITLES.items():
            selected = [parameter for parameter in parameters if parameter["in"] == place]
            if selected:
                yield label(heading)
            for parameter in selected:
                schema = parameter["schema"]
                facts = self.schemas.facts(schema) + (["required"] if parameter.get("required") else [])
                description = self.schemas.description(schema, parameter.get("description", ""))
                yield definition(parameter["name"], facts, description)

    def formats(self, message: Object) -> str:
        return "<br>".join(
            f"`{name}`: {self.schemas.type_name(media['schema'])}. {one_line(media['schema'].get('description', ''))}"
            for name, media in message.get("content", {}).items()
        )

    def body(self, body: Object) -> Iterator[str]:
        yield label("Request body" if body.get("required") else "Request body (optional)")
        yield body.get("description", "")
        yield self.formats(body)
        usual = next(iter(body["content"].values()))
        yield from self.schemas.fields(self.schemas.resolve(usual["schema"]))

    def headers(self, response: Object) -> str:
        names = [
            f"[`{name}`]({CONVENTIONS_PAGE}#{header['$ref'].rpartition('/')[2].lower()})"
            if "$ref" in header
            else f"`{name}` ({one_line(header.get('description', 'optional')).removesuffix('.')})"
            for name, header in response.get("headers", {}).items()
        ]
        return f"Headers: {', '.join(names)}." if names else ""

    def success(self, status: str, response: Object) -> Iterator[str]:
        yield label(f"Response {status}")
        yield response["description"]
        yield self.formats(response)
        for media in response.get("content", {}).values():
            # A named object is on the page of objects.
            yield from self.schemas.fields(media["schema"])
            yield from examples(media)
        yield self.headers(response)

    def others(self, responses: dict[str, Object]) -> Iterator[str]:
        """Most routes have the same errors, so they are folded, and a search skips them."""
        rows = ["| Status | Meaning | Problem types |", "|---|---|---|"]
        for status, response in responses.items():
            types = ", ".join(f"`{name}`" for name in response.get("x-problems", []))
            rows.append(f"| {status} | {one_line(response['description'])} {self.headers(response)} | {types} |")
        yield '<details markdown="1" data-search-exclude="true">\n<summary>Errors and other responses</summary>'
        yield "\n".join(rows)
        yield "</details>"
