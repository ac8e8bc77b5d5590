/** An AI assistant's side of the Model Context Protocol, with a person who answers its questions. */
import { Client, type Transport } from '@modelcontextprotocol/client';
import { cleanUp } from './clean-up.ts';

/** The protocol revisions that clients use. */
export const revisions = ['2025-11-25', '2026-07-28'] as const;
export type Revision = (typeof revisions)[number];

export interface Assistant {
  readonly client: Client;
  readonly toolNames: readonly string[];
  /** What the person was asked. */
  readonly asked: readonly string[];
  /** The tool's result, or a string with the reason for a refusal. */
  readonly call: (name: string, given?: object) => Promise<unknown>;
}

/** Call it inside a test. `person` says whether the person agrees when asked; null means that the client cannot ask. */
export async function assistantOn(
  transport: Transport,
  { revision, person = null }: { readonly revision: Revision; readonly person?: boolean | null },
): Promise<Assistant> {
  const asked: string[] = [];
  const client = new Client(
    { name: 'test', version: '1' },
    {
      capabilities: person === null ? {} : { elicitation: {} },
      versionNegotiation: { mode: revision === '2026-07-28' ? { pin: revision } : 'legacy' },
    },
  );
  if (person !== null)
    client.setRequestHandler('elicitation/create', ({ params }) => {
      asked.push(params.message);
      return person ? { action: 'accept', content: { agree: true } } : { action: 'decline' };
    });
  await client.connect(transport);
  cleanUp(() => client.close());
  const { tools } = await client.listTools();
  return {
    client,
    toolNames: tools.map(({ name }) => name),
    asked,
    call: async (name, given = {}) => {
      const { content, isError, structuredContent } = await client.callTool({
        name,
        arguments: { ...given },
      });
      return isError === true
        ? content.map((each) => ('text' in each ? each.text : '')).join('')
        : structuredContent;
    },
  };
}
