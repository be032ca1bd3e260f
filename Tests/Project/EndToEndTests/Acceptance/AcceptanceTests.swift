internal import FoundationEssentials
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Runs ``Story``. Each runtime has a suite, because `scripts/support/suites` runs suites side by side.
    @Suite struct AcceptanceTests {
        static func configurations(_ runtime: StoryConfiguration.Runtime) -> [StoryConfiguration] {
            let all = StoryConfiguration.all + StoryConfiguration.external
            let named = ProcessInfo.processInfo.environment["QUORATE_STORY"].map { name in all.filter { "\($0)" == name } }
            return (named ?? (isLongRun ? all : [])).filter { $0.runtime == runtime }
        }

        @Test("The configurations cover every pair of choices", arguments: StoryConfiguration.Option.allCases)
        func pairs(option: StoryConfiguration.Option) {
            let all = StoryConfiguration.all
            for runtime in StoryConfiguration.Runtime.allCases where runtime != .external {
                #expect(Set(all.filter { $0.runtime == runtime }.map { $0.has(option) }).count == 2, "\(runtime)")
            }
            for other in StoryConfiguration.Option.allCases where other != option {
                #expect(Set(all.map { [$0.has(option), $0.has(other)] }).count == 4, "\(other)")
            }
        }

        @Suite(.enabled(if: SeaweedFS.isEnabled)) struct OnProcesses {
            @Test(arguments: AcceptanceTests.configurations(.processes))
            func story(configuration: StoryConfiguration) async throws {
                try await Story.run(configuration) { ProcessDeployment($0) }
            }
        }

        @Suite(.enabled(if: SeaweedFS.isEnabled && Machines.arePossible)) struct OnHosts {
            @Test(arguments: AcceptanceTests.configurations(.hosts))
            func story(configuration: StoryConfiguration) async throws {
                try await Story.run(configuration) { try HostDeployment($0) }
            }
        }

        @Suite(.enabled(if: SeaweedFS.isEnabled && Machines.arePossible)) struct InPods {
            @Test(arguments: AcceptanceTests.configurations(.pods))
            func story(configuration: StoryConfiguration) async throws {
                try await Story.run(configuration) { try PodDeployment($0) }
            }
        }

        @Suite(.enabled(if: SeaweedFS.isEnabled)) struct OnExternalClusters {
            @Test(arguments: AcceptanceTests.configurations(.external))
            func story(configuration: StoryConfiguration) async throws {
                try await Story.run(configuration) { try ExternalDeployment($0) }
            }
        }

        /// Started by `scripts/trials/try-kubernetes`.
        @Suite(.enabled(if: KubectlDeployment.settingsPath != nil)) struct OnKubernetes {
            @Test func story() async throws {
                let configuration = StoryConfiguration(runtime: .pods, options: [.bucket, .encrypted, .users])
                try await Story.run(configuration) { try KubectlDeployment($0) }
            }
        }
    }
}
