// Finds what a proxy knows about one URL.
