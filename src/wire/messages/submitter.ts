/** The submitter as views, assignments and messages have it. A request cannot give one. */
import { Type } from '../validation/schema.ts';

export const submitter = Type.Optional(
  Type.Object(
    {
      name: Type.String({ description: 'name of a token, of a person who is signed in, or of a NATS user' }),
      isVerified: Type.Boolean({ description: 'an HTTP server has authenticated the name' }),
    },
    {
      description: 'who submitted it, or submitted the task or call that started it',
    },
  ),
);
