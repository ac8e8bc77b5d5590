"""Values that pydantic cannot write, binary `bytes` and numpy's scalars, and the secrets that it masks."""

import base64
import copy
import functools
import sys
from collections.abc import Iterator
from typing import Any

from pydantic import BaseModel, Secret, SecretBytes, SecretStr

from ._annotations import is_numpy_scalar
from ._placeholders import resolved
from ._shapes import SEQUENCES, SETS, field_value, fields_in
from .errors import DoNotRetry

#: The only key in the JSON of binary data. Without its mark, an object is refused, while text would pass for the data.
BINARY_KEY = "$base64"
SECRETS = (SecretStr, SecretBytes, Secret)
_MASK = "**********"


def writable(value: Any, allows_binary: bool) -> Any:
    """A copy with substitutes that pydantic can write. Raises `ValueError`."""
    value = resolved(value)
    if is_numpy_scalar(type(value)):
        # The `item` of a time in nanoseconds is a bare number.
        return value.astype(f"{value.dtype.kind}8[us]").item() if value.dtype.kind in "Mm" else value.item()
    if isinstance(value, bytes | bytearray):
        is_text = value.decode(errors="replace").encode() == value
        return {BINARY_KEY: base64.b64encode(value).decode()} if allows_binary and not is_text else value
    if isinstance(value, dict):
        return {writable(key, False): writable(each, allows_binary) for key, each in value.items()}
    if isinstance(value, SEQUENCES + SETS):
        items = [writable(each, allows_binary) for each in value]
        return tuple(items) if isinstance(value, tuple) else items
    if isinstance(value, Iterator):
        raise ValueError("an iterator can be read only once, so make it a list")
    if (fields := fields_in(value)) is None:
        return value
    twin = copy.copy(value)
    for field in fields:
        if not _is_written(value, field.name):
            object.__setattr__(twin, field.name, writable(field_value(value, field.name), allows_binary))
    if isinstance(value, BaseModel) and value.model_extra:
        twin.__pydantic_extra__ = writable(value.model_extra, allows_binary)
    return twin


def _is_written(holder: Any, name: str) -> bool:
    """A field may have its own serializer, such as that of `Base64Bytes`, which must get the value itself."""
    if getattr(holder, "__pydantic_root_model__", False) or isinstance(field_value(holder, name), Iterator):
        return False
    try:
        holder.__pydantic_serializer__.to_python(holder, mode="json", include={name}, warnings=False)
    except AttributeError, TypeError, ValueError:
        return False
    return True


class Masked:
    """Stands for a secret of which only the mask was stored, so that the mask is never used as the secret."""

    field: str
    mask: Any

    def get_secret_value(self) -> Any:
        # Pydantic itself calls this to write the mask, and to compare. A model with such a field can still be dumped.
        if sys._getframe(1).f_globals.get("__name__") == SecretStr.__module__:
            return self.mask
        advice = "read it inside the step that uses it, or give its field a serializer that reveals it"
        raise DoNotRetry(f"the secret {self.field} was masked when it was stored; {advice}")


def is_masked(secret: Any, data: object) -> bool:
    if isinstance(secret, Masked):
        return True
    hidden = secret.get_secret_value()
    text = hidden.decode(errors="replace") if isinstance(hidden, bytes) else hidden
    return data in (_MASK, str(secret)) and data != text


def masked(secret: Any, field: str) -> Masked:
    if isinstance(secret, Masked):
        return secret
    cls: Any = type(secret)
    substitute: Masked = object.__new__(_masked_class(cls))
    vars(substitute).update(vars(secret), field=field, mask=secret.get_secret_value())
    return substitute


@functools.cache
def _masked_class(cls: Any) -> Any:
    return type(cls.__name__, (Masked, cls), {"__module__": cls.__module__})
