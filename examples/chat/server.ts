/** The backend of the support chat: it serves the page, and gives each visitor tokens for their own conversations. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mintTaskToken } from 'conclave';
import fastify from 'fastify';

const { CONCLAVE_URL = 'http://127.0.0.1:8200', CONCLAVE_TOKEN, PORT = '3000' } = process.env;
const fileOf = (name: string): string => readFileSync(new URL(`page/${name}`, import.meta.url), 'utf8');
const html = fileOf('index.html').replace('CONCLAVE_URL', CONCLAVE_URL);
const script = fileOf('main.js');

const app = fastify();
app.get('/', (_, reply) => reply.type('text/html').send(html));
app.get('/main.js', (_, reply) => reply.type('text/javascript').send(script));
app.get('/style.css', (_, reply) => reply.type('text/css').send(fileOf('style.css')));
app.post<{ Params: { chat: string } }>('/token/:chat', async ({ headers, params }, reply) => {
  // A real application takes this from its login.
  const user = /\buser=([\w-]{36})/.exec(headers.cookie ?? '')?.[1] ?? randomUUID();
  void reply.header('Set-Cookie', `user=${user}; HttpOnly; SameSite=Strict`);
  const { token } = await mintTaskToken({
    url: CONCLAVE_URL,
    token: CONCLAVE_TOKEN,
    type: 'chat',
    name: `${user}-${params.chat}`,
    start: { payload: [] },
    send: ['question', 'stop-answer', 'edit-question', 'regenerate-answer', 'approval:*', 'tool-output:*'],
    queued: true,
    messageBytes: 8_000_000,
  });
  return token;
});
console.log(`Open ${await app.listen({ host: '127.0.0.1', port: Number(PORT) })}`);
