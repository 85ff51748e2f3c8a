/** The interface of the AI SDK's providers. `ai` does not export it by name, and is the only package that users must have. */
import type { wrapLanguageModel } from "ai";

export type Model = ReturnType<typeof wrapLanguageModel>;
export type ModelRequest = Parameters<Model["doGenerate"]>[0];
export type ModelResponse = Awaited<ReturnType<Model["doGenerate"]>>;
export type ModelStream = Awaited<ReturnType<Model["doStream"]>>;
export type ModelPart = ModelStream["stream"] extends ReadableStream<infer Part> ? Part : never;
