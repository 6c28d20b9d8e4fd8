// `npm start`: the geo-cell dispatch demo.

import { Command } from 'commander';
import { ignoreHangupUnderNohup } from '../../cli/kvctl/process/hangup.js';
import { DEMO_OPTIONS, DEMO_SUMMARY, type Options, parseOptions } from './options.js';
import { runDemo } from './run.js';

function readCommandLine(): Options {
  const command = new Command('dispatch').description(DEMO_SUMMARY);
  const given = new Map<string, string>();
  for (const { name, help, fallback } of DEMO_OPTIONS)
    command.option(`--${name} <value>`, help, fallback).on(`option:${name}`, (text: string) => given.set(name, text));
  command.parse();
  try {
    return parseOptions(given);
  } catch (error) {
    return command.error(`error: ${(error as Error).message}`);
  }
}

ignoreHangupUnderNohup();
await runDemo(readCommandLine());
