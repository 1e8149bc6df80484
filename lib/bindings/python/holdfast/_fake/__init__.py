"""The fake servers behind holdfast.testing and the URL fake://."""
