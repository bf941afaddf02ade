// Asks the proxies about a URL.
