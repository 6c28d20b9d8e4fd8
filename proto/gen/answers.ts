// Generated from proto/answers.proto by scripts/generate-codec.mjs. Do not edit.
import { type Codec, EMPTY, encodeMessage, Reader, readUint64, skipField, type Writer, writeNumber } from '../wire.js';

export interface WriteId {
  name: string;
  number: number;
  settled: number;
  user: string;
  isolated: boolean;
}

/** WriteId as input to the encoder: omitted fields have their zero value. */
export interface WriteIdInit {
  name?: string | undefined;
  number?: number | undefined;
  settled?: number | undefined;
  user?: string | undefined;
  isolated?: boolean | undefined;
}

export const WriteId: Codec<WriteId, WriteIdInit> = {
  name: 'hexkeep.answers.v1.WriteId',
  fields: { name: 'string', number: 'number', settled: 'number', user: 'string', isolated: 'bool' },
  empty(): WriteId {
    return { name: '', number: 0, settled: 0, user: '', isolated: false };
  },
  encodeTo(m: WriteIdInit, w: Writer): Writer {
    if (m.name !== undefined && m.name.length > 0) w.uint32(10).string(m.name);
    if (m.number !== undefined && m.number !== 0) writeNumber(w.uint32(16), m.number);
    if (m.settled !== undefined && m.settled !== 0) writeNumber(w.uint32(24), m.settled);
    if (m.user !== undefined && m.user.length > 0) w.uint32(34).string(m.user);
    if (m.isolated === true) w.uint32(40).bool(m.isolated);
    return w;
  },
  encode(m: WriteIdInit): Uint8Array {
    return encodeMessage(m, WriteId.encodeTo);
  },
  decode(bytes: Uint8Array): WriteId {
    return WriteId.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): WriteId {
    if (end > r.len) throw new RangeError('truncated hexkeep.answers.v1.WriteId');
    const m = WriteId.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.name = r.string();
          break;
        case 16:
          m.number = readUint64(r);
          break;
        case 24:
          m.settled = readUint64(r);
          break;
        case 34:
          m.user = r.string();
          break;
        case 40:
          m.isolated = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.answers.v1.WriteId');
    return m;
  },
};

export interface OnceWrite {
  id: WriteId | undefined;
  kind: number;
  request: Uint8Array;
  defersReads: boolean;
}

/** OnceWrite as input to the encoder: omitted fields have their zero value. */
export interface OnceWriteInit {
  id?: WriteIdInit | undefined;
  kind?: number | undefined;
  request?: Uint8Array | undefined;
  defersReads?: boolean | undefined;
}

export const OnceWrite: Codec<OnceWrite, OnceWriteInit> = {
  name: 'hexkeep.answers.v1.OnceWrite',
  fields: { id: () => WriteId, kind: 'number', request: 'bytes', defersReads: 'bool' },
  empty(): OnceWrite {
    return { id: undefined, kind: 0, request: EMPTY, defersReads: false };
  },
  encodeTo(m: OnceWriteInit, w: Writer): Writer {
    if (m.id !== undefined) WriteId.encodeTo(m.id, w.uint32(10).fork()).ldelim();
    if (m.kind !== undefined && m.kind !== 0) w.uint32(16).uint32(m.kind);
    if (m.request !== undefined && m.request.length > 0) w.uint32(26).bytes(m.request);
    if (m.defersReads === true) w.uint32(32).bool(m.defersReads);
    return w;
  },
  encode(m: OnceWriteInit): Uint8Array {
    return encodeMessage(m, OnceWrite.encodeTo);
  },
  decode(bytes: Uint8Array): OnceWrite {
    return OnceWrite.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): OnceWrite {
    if (end > r.len) throw new RangeError('truncated hexkeep.answers.v1.OnceWrite');
    const m = OnceWrite.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.id = WriteId.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 16:
          m.kind = r.uint32();
          break;
        case 26:
          m.request = r.bytes();
          break;
        case 32:
          m.defersReads = r.bool();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.answers.v1.OnceWrite');
    return m;
  },
};

export interface Answer {
  number: number;
  fingerprint: number;
  kind: number;
  revision: number;
  response: Uint8Array;
  copied: number;
  responseDropped: boolean;
  bytesInPartition?: number | undefined;
}

/** Answer as input to the encoder: omitted fields have their zero value. */
export interface AnswerInit {
  number?: number | undefined;
  fingerprint?: number | undefined;
  kind?: number | undefined;
  revision?: number | undefined;
  response?: Uint8Array | undefined;
  copied?: number | undefined;
  responseDropped?: boolean | undefined;
  bytesInPartition?: number | undefined;
}

export const Answer: Codec<Answer, AnswerInit> = {
  name: 'hexkeep.answers.v1.Answer',
  fields: { number: 'number', fingerprint: 'number', kind: 'number', revision: 'number', response: 'bytes', copied: 'number', responseDropped: 'bool', bytesInPartition: 'number' },
  empty(): Answer {
    return { number: 0, fingerprint: 0, kind: 0, revision: 0, response: EMPTY, copied: 0, responseDropped: false, bytesInPartition: undefined };
  },
  encodeTo(m: AnswerInit, w: Writer): Writer {
    if (m.number !== undefined && m.number !== 0) writeNumber(w.uint32(8), m.number);
    if (m.fingerprint !== undefined && m.fingerprint !== 0) w.uint32(16).uint32(m.fingerprint);
    if (m.kind !== undefined && m.kind !== 0) w.uint32(24).uint32(m.kind);
    if (m.revision !== undefined && m.revision !== 0) writeNumber(w.uint32(32), m.revision);
    if (m.response !== undefined && m.response.length > 0) w.uint32(42).bytes(m.response);
    if (m.copied !== undefined && m.copied !== 0) writeNumber(w.uint32(48), m.copied);
    if (m.responseDropped === true) w.uint32(56).bool(m.responseDropped);
    if (m.bytesInPartition !== undefined) w.uint32(64).uint32(m.bytesInPartition);
    return w;
  },
  encode(m: AnswerInit): Uint8Array {
    return encodeMessage(m, Answer.encodeTo);
  },
  decode(bytes: Uint8Array): Answer {
    return Answer.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): Answer {
    if (end > r.len) throw new RangeError('truncated hexkeep.answers.v1.Answer');
    const m = Answer.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.number = readUint64(r);
          break;
        case 16:
          m.fingerprint = r.uint32();
          break;
        case 24:
          m.kind = r.uint32();
          break;
        case 32:
          m.revision = readUint64(r);
          break;
        case 42:
          m.response = r.bytes();
          break;
        case 48:
          m.copied = readUint64(r);
          break;
        case 56:
          m.responseDropped = r.bool();
          break;
        case 64:
          m.bytesInPartition = r.uint32();
          break;
        default:
          skipField(r, tag, [1,2,3,4,5,6,7,8]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.answers.v1.Answer');
    return m;
  },
};

export interface CallerAnswers {
  settled: number;
  index: number;
  answers: Answer[];
  user: string;
}

/** CallerAnswers as input to the encoder: omitted fields have their zero value. */
export interface CallerAnswersInit {
  settled?: number | undefined;
  index?: number | undefined;
  answers?: readonly AnswerInit[] | undefined;
  user?: string | undefined;
}

export const CallerAnswers: Codec<CallerAnswers, CallerAnswersInit> = {
  name: 'hexkeep.answers.v1.CallerAnswers',
  fields: { settled: 'number', index: 'number', answers: [() => Answer], user: 'string' },
  empty(): CallerAnswers {
    return { settled: 0, index: 0, answers: [], user: '' };
  },
  encodeTo(m: CallerAnswersInit, w: Writer): Writer {
    if (m.settled !== undefined && m.settled !== 0) writeNumber(w.uint32(8), m.settled);
    if (m.index !== undefined && m.index !== 0) writeNumber(w.uint32(16), m.index);
    if (m.answers !== undefined) for (const v of m.answers) Answer.encodeTo(v, w.uint32(26).fork()).ldelim();
    if (m.user !== undefined && m.user.length > 0) w.uint32(34).string(m.user);
    return w;
  },
  encode(m: CallerAnswersInit): Uint8Array {
    return encodeMessage(m, CallerAnswers.encodeTo);
  },
  decode(bytes: Uint8Array): CallerAnswers {
    return CallerAnswers.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): CallerAnswers {
    if (end > r.len) throw new RangeError('truncated hexkeep.answers.v1.CallerAnswers');
    const m = CallerAnswers.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 8:
          m.settled = readUint64(r);
          break;
        case 16:
          m.index = readUint64(r);
          break;
        case 26:
          m.answers.push(Answer.decodeFrom(r, r.uint32() + r.pos));
          break;
        case 34:
          m.user = r.string();
          break;
        default:
          skipField(r, tag, [1,2,3,4]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.answers.v1.CallerAnswers');
    return m;
  },
};

export interface DecidedAnswer {
  id: WriteId | undefined;
  answer: Answer | undefined;
}

/** DecidedAnswer as input to the encoder: omitted fields have their zero value. */
export interface DecidedAnswerInit {
  id?: WriteIdInit | undefined;
  answer?: AnswerInit | undefined;
}

export const DecidedAnswer: Codec<DecidedAnswer, DecidedAnswerInit> = {
  name: 'hexkeep.answers.v1.DecidedAnswer',
  fields: { id: () => WriteId, answer: () => Answer },
  empty(): DecidedAnswer {
    return { id: undefined, answer: undefined };
  },
  encodeTo(m: DecidedAnswerInit, w: Writer): Writer {
    if (m.id !== undefined) WriteId.encodeTo(m.id, w.uint32(10).fork()).ldelim();
    if (m.answer !== undefined) Answer.encodeTo(m.answer, w.uint32(18).fork()).ldelim();
    return w;
  },
  encode(m: DecidedAnswerInit): Uint8Array {
    return encodeMessage(m, DecidedAnswer.encodeTo);
  },
  decode(bytes: Uint8Array): DecidedAnswer {
    return DecidedAnswer.decodeFrom(Reader.create(bytes), bytes.length);
  },
  decodeFrom(r: Reader, end: number): DecidedAnswer {
    if (end > r.len) throw new RangeError('truncated hexkeep.answers.v1.DecidedAnswer');
    const m = DecidedAnswer.empty();
    while (r.pos < end) {
      const tag = r.uint32();
      switch (tag) {
        case 10:
          m.id = WriteId.decodeFrom(r, r.uint32() + r.pos);
          break;
        case 18:
          m.answer = Answer.decodeFrom(r, r.uint32() + r.pos);
          break;
        default:
          skipField(r, tag, [1,2]);
      }
    }
    if (r.pos !== end) throw new RangeError('malformed hexkeep.answers.v1.DecidedAnswer');
    return m;
  },
};
