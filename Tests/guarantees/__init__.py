"""A generated black-box test of the promises in docs/guarantees.md. scripts/checks/guarantees runs it."""
