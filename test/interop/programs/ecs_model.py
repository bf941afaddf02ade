"""Validates ECS task definitions against botocore's model of the ECS API.

Reads a JSON list of definitions from stdin, and prints a list of problems for each definition. Run it with the Python
environment that `test/setup/tools terraform` installs."""
import json
import sys

import botocore.session
from botocore.validate import ParamValidator


def enum_errors(value, shape):
    """Returns a message for each invalid enum value in `value`. botocore's own validator does not check enums."""
    if shape.type_name == "structure":
        return [found for name, entry in value.items() for found in enum_errors(entry, shape.members[name])]
    if shape.type_name == "list":
        return [found for entry in value for found in enum_errors(entry, shape.member)]
    allowed = getattr(shape, "enum", None)
    return [f"{value!r} is none of {allowed}"] if allowed and value not in allowed else []


def main():
    model = botocore.session.get_session().get_service_model("ecs")
    shape = model.operation_model("RegisterTaskDefinition").input_shape
    json.dump([ParamValidator().validate(task, shape).generate_report().splitlines() or enum_errors(task, shape)
               for task in json.load(sys.stdin)], sys.stdout)


if __name__ == "__main__":
    main()
