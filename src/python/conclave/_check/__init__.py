"""`python -m conclave check`: tries the handlers of an app on the open tasks, before they are deployed."""
