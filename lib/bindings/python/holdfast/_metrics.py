"""Texts in the format of Prometheus."""
from __future__ import annotations

from collections.abc import Mapping
from ctypes import c_char_p

from ._arguments import encode
from ._native import check, library, take_text

_ESCAPES = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})


def format_labels(labels: Mapping[str, object]) -> bytes:
    """Returns a text such as `client="billing",zone="a"`."""
    pairs = [f'{key}="{str(value).translate(_ESCAPES)}"' for key, value in labels.items()]
    return encode("a label", ",".join(pairs))


def join_metrics(*texts: str) -> str:
    """Joins the results of several clients' `metrics()`, which need different labels."""
    encoded = [encode("each text of join_metrics", text) for text in texts]
    pages = [page for page in encoded if page]
    if not pages:
        return ""  # Fake clients have empty metrics, and may have no native library.
    joined = c_char_p()
    check(library().holdfast_join_metrics((c_char_p * len(pages))(*pages), len(pages), joined))
    return take_text(joined)
