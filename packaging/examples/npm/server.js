// This is an ordinary server that listens on $PORT. Each POST to /jobs starts a job in a child process.
'use strict';
const {spawn} = require('child_process');
const http = require('http');

const server = http.createServer((request, response) => {
  if (request.method === 'POST' && request.url === '/jobs') {
    spawn('sleep', ['3']).on('exit', (code, signal) => console.log(`the job ended with ${signal ?? code}`));
  }
  request.resume();
  request.on('end', () => {
    response.setHeader('X-Worker', process.env.PORT);
    response.end('hello from npm start\n');
  });
});
// HAProxy must be the first to close an idle connection, or it could send a request on one that is closing.
server.keepAliveTimeout = 75_000;
server.listen(process.env.PORT, process.env.SHOAL_ADDR);

// After SIGTERM, Node exits when its requests and jobs have ended. The handler runs only once, so a second SIGTERM
// would kill Node immediately.
process.once('SIGTERM', () => {
  server.close();
  server.closeIdleConnections();
});
