// Sends one request over TLS with Node's own HTTP/1.1 or HTTP/2 client. The order is JSON in the first argument, and the
// body is stdin. It prints a line of JSON with status, headers and error, and then the response's body.
//
// Pauses, in seconds: pauseUpload in the middle of the body; pauseDownload before it reads the response; repeatAfter
// before it sends the request again, which has to use the same connection. With abortUpload it ends in the middle of
// the body. With copies it sends so many at once, and prints the worst.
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
