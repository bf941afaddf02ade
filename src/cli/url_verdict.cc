// `shoal explain URL` says what a proxy does with a request, and why.
