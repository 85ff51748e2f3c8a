import { embedBaton, type EmbeddedBaton, type EmbedOptions } from "@baton/server";
import { ConfigurableModuleBuilder, Inject, Logger, Module } from "@nestjs/common";

/** The injection token of the client. */
export const BATON = Symbol("Baton");

const { ConfigurableModuleClass, MODULE_OPTIONS_TOKEN } =
  new ConfigurableModuleBuilder<EmbedOptions>().setClassMethodName("forRoot").build();

/** Runs Baton in the application. `forRoot` and `forRootAsync` take the options of `embedBaton`. */
@Module({
  providers: [{ provide: BATON, inject: [MODULE_OPTIONS_TOKEN], useFactory: embedBaton }],
  exports: [BATON],
})
export class BatonModule extends ConfigurableModuleClass {
  constructor(@Inject(BATON) private readonly baton: EmbeddedBaton) {
    super();
  }

  /** The first phase of a shutdown, so running jobs can still use their providers. */
  async onModuleDestroy(): Promise<void> {
    Logger.log("Finishing running jobs.", BatonModule.name);
    await this.baton.worker?.drain();
  }

  /** The last phase. Until then, open requests need the client. */
  async onApplicationShutdown(): Promise<void> {
    await this.baton.stop();
  }
}
