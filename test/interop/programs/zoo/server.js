// Usage: node server.js [fd|PORT [cluster]]
// Serves HTTP on the given port (default: $PORT), or with `fd` on the listening socket that shoal passes. With
// `cluster`, two child processes serve.
'use strict';
const cluster = require('cluster');
const http = require('http');
const [where, many] = process.argv.slice(2);

if (many && cluster.isPrimary) {
  cluster.fork();
  cluster.fork();
} else {
  const server = http.createServer((request, response) => {
    request.resume();
    request.on('end', () => response.end('hello\n'));
  });
  server.listen(where === 'fd' ? {fd: 3} : Number(where || process.env.PORT));
}
