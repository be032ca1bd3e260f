"""A generated black-box test of the promises in docs/guarantees.md. scripts/guarantees runs it."""
