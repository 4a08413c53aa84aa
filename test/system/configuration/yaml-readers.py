"""Answers each line, a YAML text as a JSON string, with what a reader of YAML 1.1 and one of 1.2 see in it."""

import json
import sys

import yaml
from ruamel.yaml import YAML


def plain(value):
    if isinstance(value, dict):
        return {name if isinstance(name, str) else f"<{name!r}>": plain(item) for name, item in value.items()}
    if isinstance(value, list):
        return [plain(item) for item in value]
    return value if value is None or isinstance(value, (str, int, float)) else f"<{value!r}>"


def read(load, text):
    try:
        return {"value": plain(load(text))}
    except Exception as error:
        return {"error": str(error)}


for line in sys.stdin:
    text = json.loads(line)
    print(json.dumps([read(yaml.safe_load, text), read(YAML(typ="safe", pure=True).load, text)]), flush=True)
