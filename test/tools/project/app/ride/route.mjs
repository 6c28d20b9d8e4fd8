import { run } from '../../program.mjs';

export const POST = async () => new Response(await run());
