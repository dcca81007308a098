"""The operations of openapi.yaml, and which of them the test has tried."""

from dataclasses import dataclass

import yaml


@dataclass
class Operation:
    method: str
    route: str
    parameters: dict[str, list[str]]
    """The query parameters, each with the values that its schema enumerates, if any."""
    has_body: bool


def read_operations(text):
    document = yaml.load(text, yaml.CSafeLoader)
    operations = []
    for route, item in document["paths"].items():
        shared = item.pop("parameters", [])
        for method, operation in item.items():
            parameters = [resolve(parameter, document) for parameter in shared + operation.get("parameters", [])]
            query = {each["name"]: enumerated(each, document) for each in parameters if each["in"] == "query"}
            operations.append(Operation(method.upper(), route, query, "requestBody" in operation))
    return operations


def enumerated(parameter, document):
    schema = resolve(parameter["schema"], document)
    return schema.get("items", schema).get("enum", [])


def resolve(value, document):
    if "$ref" not in value:
        return value
    _, _, section, name = value["$ref"].split("/")
    return document["components"][section][name]


class Coverage:
    def __init__(self, operations):
        self.untried = {f"{each.method} {each.route}" for each in operations}
        self.untried |= {f"{each.method} {each.route}?{name}" for each in operations for name in each.parameters}

    def record(self, request, status):
        """A request that the node rejects as invalid has tried nothing."""
        if status not in (400, 422):
            operation = f"{request.method} {request.route}"
            self.untried -= {operation, *(f"{operation}?{name}" for name in request.query)}
