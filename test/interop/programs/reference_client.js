// Sends a request over TLS with Node's built-in HTTP/1.1 or HTTP/2 client. The first argument is a JSON object with the
// options, and stdin is the request body. Prints a JSON line with status, headers and error, then the response body.
//
// These options simulate unusual clients:
//   pauseUpload     Pause for this many seconds halfway through the request body.
//   pauseDownload   Pause for this many seconds before reading the response body.
//   repeatAfter     Repeat the request after this many seconds, and fail unless it reuses the connection.
//   abortUpload     Exit halfway through the request body.
//   copies          Send this many requests at once. Print a failed response if there is one, otherwise the first.
const fs = require('fs');
const http2 = require('http2');
const https = require('https');

const order = JSON.parse(process.argv[2]);
const body = fs.readFileSync(0);
const tls = {ca: fs.readFileSync(order.caFile), servername: order.host};
const authority = `${order.host}:${order.port}`;
const headers = Object.fromEntries(order.headers);
const sleep = seconds => new Promise(done => setTimeout(done, 1000 * (seconds || 0)));

function finish({status = 0, headers = {}, parts = [], error = ''}) {
  const pairs = Object.entries(headers).flatMap(([name, value]) => [value].flat().map(one => [name, `${one}`]));
  const line = JSON.stringify({status, headers: pairs, error: `${error}`});
  process.stdout.write(Buffer.concat([Buffer.from(`${line}\n`), ...parts]), () => process.exit(0));
}

const agent = new https.Agent({keepAlive: true, ...tls});
const session = order.version === '2' &&
  http2.connect(`https://127.0.0.1:${order.port}`, {...tls, maxSendHeaderBlockLength: 1 << 20}).on('error', () => {});

function send(isRepeated) {
  return new Promise(async done => {
    const reply = {parts: []};
    const fail = error => done({...reply, error});
    const read = async stream => {
      stream.on('error', fail);
      await sleep(order.pauseDownload);
      stream.on('data', part => reply.parts.push(part));
      stream.on('end', () => stream.rstCode ? fail(`reset with code ${stream.rstCode}`) : done(reply));
    };
    let request;
    if (session) {
      if (session.closed || session.destroyed) return fail('the connection was closed');
      request = session.request({':authority': authority, ':path': order.path, ':method': order.method, ...headers},
                                {endStream: !body.length});
      request.on('response', got => read(request, Object.assign(reply, {status: got[':status'], headers: got})));
      request.on('close', () => reply.status || fail(`reset with code ${request.rstCode}`));
    } else {
      request = https.request({agent, host: '127.0.0.1', port: order.port, path: order.path, method: order.method,
                               headers: {host: authority, ...headers}, maxHeaderSize: 1 << 20});
      request.on('response', got => read(got, Object.assign(reply, {status: got.statusCode, headers: got.headers})));
      if (isRepeated && !request.reusedSocket) return fail('the connection was closed');
    }
    request.on('error', fail);
    if (!body.length) return request.end();
    request.write(body.subarray(0, body.length >> 1));
    await sleep(order.pauseUpload);
    if (order.abortUpload) return fail('aborted');
    request.end(body.subarray(body.length >> 1));
  });
}

async function main() {
  sleep(order.giveUpAfter).then(() => finish({error: 'the client gave up'}));
  const replies = await Promise.all(Array.from({length: order.copies || 1}, () => send(false)));
  if (!order.repeatAfter) return finish(replies.find(reply => reply.error || reply.status !== 200) || replies[0]);
  await sleep(order.repeatAfter);
  finish(await send(true));
}

main();
