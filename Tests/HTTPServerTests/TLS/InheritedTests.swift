// These suites run a second time through TLS, which must not change what clients and handlers observe.

final class LifecycleOverTLSTests: LifecycleTests, OverTLS {}
final class LimitOverTLSTests: LimitTests, OverTLS {}
final class MemoryOverTLSTests: MemoryTests, OverTLS {}
final class RequestOverTLSTests: RequestTests, OverTLS {}
final class ResponseOverTLSTests: ResponseTests, OverTLS {}
final class StreamOverTLSTests: StreamTests, OverTLS {}
final class StrictnessOverTLSTests: StrictnessTests, OverTLS {}
final class TimeoutOverTLSTests: TimeoutTests, OverTLS {}
final class AdmissionOverTLSTests: AdmissionTests, OverTLS {}
