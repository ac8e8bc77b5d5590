/** A language model behind OpenAI's `/chat/completions`, whose streamed answers a test writes. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

export interface Asked {
  readonly model: string;
  readonly messages: readonly { readonly role: string; readonly content: string | readonly object[] }[];
}

export interface Answer {
  /** Streams the text word by word. */
  say(text: string): void;
  callTool(name: string, input: object): void;
  /** Resets the connection. */
  reset(): void;
  /** Gives the answer the status 400. */
  refuse(): void;
  /** Resolves when the caller has hung up. */
  readonly closed: Promise<unknown>;
}

/** Call it inside a test. An answer ends when `script` resolves. Returns the base URL. */
export async function startFakeModel(script: (asked: Asked, answer: Answer) => unknown): Promise<string> {
  const server = createServer((request, response) => {
    const send = (choice: object): void =>
      void response.write(`data: ${JSON.stringify({ choices: [choice] })}\n\n`);
    let calls = 0;
    const answer: Answer = {
      say(text) {
        for (const content of text.split(/(?<= )/)) send({ delta: { content } });
      },
      callTool(name, input) {
        const call = {
          index: calls,
          id: `call_${calls}`,
          function: { name, arguments: JSON.stringify(input) },
        };
        calls += 1;
        send({ delta: { tool_calls: [call] } });
      },
      reset: () => void request.socket.resetAndDestroy(),
      refuse: () => void (response.statusCode = 400),
      closed: new Promise((resolve) => response.once('close', resolve)),
    };
    response.setHeader('Content-Type', 'text/event-stream');
    json(request)
      .then(async (asked) => {
        await script(asked as Asked, answer);
        send({ delta: {}, finish_reason: calls === 0 ? 'stop' : 'tool_calls' });
        response.end('data: [DONE]\n\n');
      })
      .catch(() => response.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
}
