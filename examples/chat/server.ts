/** The backend of the support chat: it serves the page, and gives each visitor a token for one conversation. */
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
app.post('/token', async ({ headers }, reply) => {
  // A real application takes the name from its signed-in user.
  const name = /\bconversation=([\w-]{36})/.exec(headers.cookie ?? '')?.[1] ?? randomUUID();
  void reply.header('Set-Cookie', `conversation=${name}; HttpOnly; SameSite=Strict`);
  const { token } = await mintTaskToken({
    url: CONCLAVE_URL,
    token: CONCLAVE_TOKEN,
    type: 'chat',
    name,
    start: { payload: [] },
    send: ['question', 'approval:*'],
    messageBytes: 8_000_000,
  });
  return token;
});
console.log(`Open ${await app.listen({ host: '127.0.0.1', port: Number(PORT) })}`);
