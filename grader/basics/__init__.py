"""What all commands share, including `make update`.

An update must start in a workspace whose grader is half replaced, so this
package imports only the standard library.
"""
