// node server.js [fd|PORT [cluster]]: as most applications listen, or on the descriptor that shoal passes.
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
